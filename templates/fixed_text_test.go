package templates_test

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

func TestFixedText(t *testing.T) {
	t.Parallel()
	const source = "subject: Your result\ntext: 'Hi {{.name}}it is {{if .sick}}positive{{else}}negative{{end}}{{\"!\"}} Bye'\n"
	set, problems := templates.Load(fstest.MapFS{"templates/result/email.yaml": {Data: []byte(source)}}, "templates")
	found := set.Find("result", notifier.ChannelEmail, "")
	if found == nil {
		t.Fatal(problems)
	}
	if got, want := strings.Fields(set.FixedText(found.Version())), strings.Fields("Your result Hi it is Bye"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := set.FixedText("another version"); got != "" {
		t.Errorf("got %q for an unknown version", got)
	}
}
