package safetemplate_test

import (
	"fmt"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func ExampleTemplate_Render() {
	t, err := safetemplate.Parse(`Hi {{.name | default "there"}}{{if gt .count 1}}, {{.count}} things{{end}}`, safetemplate.Text)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(t.Render(map[string]any{"count": 2.0}))
	// Output: Hi there, 2 things <nil>
}
