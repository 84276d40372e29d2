package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestJSONText_PrintfInAnyPosition(t *testing.T) {
	for _, text := range []string{
		`{{printf "{\"name\":\"%s\"}" .name}}`,
		`{{printf "{\"name\":\"%s\"}" .name | trim}}`,
		`{{.name | printf "{\"name\":\"%s\"}" | trim}}`,
		`{{$v := printf "{\"name\":\"%s\"}" .name}}{{$v}}`,
		`{{with printf "{\"name\":\"%s\"}" .name}}{{.}}{{end}}`,
		`{{"{"}}{{printf "\"name\":\"%s\"" .name | trim}}}`,
	} {
		template, err := safetemplate.Parse(text, safetemplate.JSONText)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := template.Render(map[string]any{"name": "Ann"}); got != `{"name":"Ann"}` {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
		if got, err := template.Render(map[string]any{"name": `x","admin":"1`}); err == nil || !strings.Contains(err.Error(), "corrupted the JSON") {
			t.Errorf("%s with a quote: got %q, %v", text, got, err)
		}
	}
}
