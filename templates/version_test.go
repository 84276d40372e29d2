package templates_test

import (
	"maps"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

const versionedEmail = "subject: Hello {{.name}}\nhtml_file: email.html\nhtml_layout: layout.html\n"

// versionOf returns the version of a sample template after replacing some files.
func versionOf(t *testing.T, ch notifier.Channel, changes map[string]string) string {
	t.Helper()
	files := map[string]string{
		"note/email.yaml":     versionedEmail,
		"note/email.html":     `<p>Hello {{.name}}</p>{{include "footer.html"}}`,
		"note/webhook.yaml":   "body: {name: \"{{.name}}\", tags: [a, 1, 1.5, true, null]}\n",
		"_shared/layout.html": "<html><body>{{content}}</body></html>",
		"_shared/footer.html": "<p>Bye</p>",
	}
	maps.Copy(files, changes)
	fsys := fstest.MapFS{}
	for name, text := range files {
		fsys["templates/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	set, problems := templates.Load(fsys, "templates")
	for _, p := range problems {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return set.Find("note", ch, "").Version()
}

// Archives outlive releases, so these values must never change.
func TestVersion_IsStable(t *testing.T) {
	t.Parallel()
	for ch, want := range map[notifier.Channel]string{notifier.ChannelEmail: "3ec41aa39ec390b6", notifier.ChannelWebhook: "60e44e909ad21db3"} {
		if got := versionOf(t, ch, nil); got != want {
			t.Errorf("%s: got %s, want %s", ch, got, want)
		}
	}
}

func TestVersion_FollowsTheSource(t *testing.T) {
	t.Parallel()
	original := versionOf(t, notifier.ChannelEmail, nil)
	for name, tc := range map[string]struct {
		file, text string
		changes    bool
	}{
		"field":           {"note/email.yaml", versionedEmail + "text: Hi\n", true},
		"locale setting":  {"note/email.yaml", versionedEmail + "locale: fr\n", true},
		"HTML file":       {"note/email.html", `<p>Hi {{.name}}</p>{{include "footer.html"}}`, true},
		"layout":          {"_shared/layout.html", "<html><body><hr>{{content}}</body></html>", true},
		"partial":         {"_shared/footer.html", "<p>Regards</p>", true},
		"YAML comment":    {"note/email.yaml", "# Reviewed.\n" + versionedEmail, false},
		"another channel": {"note/webhook.yaml", "body: {a: b}\n", false},
	} {
		if got := versionOf(t, notifier.ChannelEmail, map[string]string{tc.file: tc.text}) != original; got != tc.changes {
			t.Errorf("%s: version changed = %t, want %t", name, got, tc.changes)
		}
	}
}
