package templates_test

import (
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

// After each edit, a set that is loaded with the previous one behaves like a set that is loaded alone.
func TestLoadWith_Previous(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{
		"_shared/layout.html": {Data: []byte(`<p>{{content}}{{include "footer.html"}}</p>`)},
		"_shared/footer.html": {Data: []byte("apple")},
	}
	var previous *templates.Set
	for _, edit := range []struct{ file, text, want string }{
		{"note/email.yaml", "subject: Hi\nhtml: '{{.name}}'\nhtml_layout: layout.html", "<p>A&amp;Bapple</p>"},
		{"_shared/footer.html", "lemon", "<p>A&amp;Blemon</p>"},
		{"note/footer.html", "mango", "<p>A&amp;Bmango</p>"},
		{"_shared/layout.html", `<b>{{content}}{{include "footer.html"}}</b>`, "<b>A&amp;Bmango</b>"},
		{"note/email.yaml", "subject: '{{.name}}'\nhtml: '{{.name}}'", "A&amp;B"},     // one text with two kinds of escaping
		{"note/email.yaml", "\n\nsubject: '{{.name}}'\nhtml: '{{.name}}'", "A&amp;B"}, // only the lines move
	} {
		files[edit.file] = &fstest.MapFile{Data: []byte(edit.text)}
		alone, _ := templates.Load(files, ".")
		set, problems := templates.LoadWith(files, ".", templates.Options{Previous: previous})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		got, want := set.Find("note", notifier.ChannelEmail, ""), alone.Find("note", notifier.ChannelEmail, "")
		if fields, err := got.Render(map[string]any{"name": "A&B"}); err != nil || fields["html"] != edit.want {
			t.Errorf("after %q: got %v, %v, want the HTML %q", edit.text, fields, err, edit.want)
		}
		if diff := cmp.Diff(want.Uses(), got.Uses()); diff != "" || got.Version() != want.Version() {
			t.Errorf("after %q: got version %s, want %s; uses (-want +got):\n%s", edit.text, got.Version(), want.Version(), diff)
		}
		previous = set
	}
}
