package templates_test

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/templates"
)

func TestUnsubscribePage(t *testing.T) {
	t.Parallel()
	const builtIn, own = "Abbestellen", "button: Abmelden"
	for name, tt := range map[string]struct {
		files           tree
		button, problem string
	}{
		"no shared folder":   {tree{}, builtIn, ""},
		"partials":           {tree{"_shared/unsubscribe.html": "a", "_shared/de/unsubscribe.txt": "b", "_shared/unsubscribe.yaml/x": "c"}, builtIn, ""},
		"locale folder":      {tree{"_shared/DE/unsubscribe.yaml": own}, "Abmelden", ""},
		"no locale":          {tree{"_shared/unsubscribe.yaml": "button: Stop"}, "Stop", ""},
		"invalid text":       {tree{"_shared/fr/unsubscribe.yaml": "\ndone: a"}, builtIn, "t/_shared/fr/unsubscribe.yaml:2: done: must contain {address}"},
		"invalid locale":     {tree{"_shared/german/unsubscribe.yaml": own}, builtIn, `t/_shared/german/unsubscribe.yaml:1: unknown locale "german"`},
		"wrong extension":    {tree{"_shared/de/unsubscribe.yml": own}, builtIn, "t/_shared/de/unsubscribe.yml:1: warning: file ignored"},
		"saved by Notepad":   {tree{"_shared/de/Unsubscribe.yaml.txt": own}, builtIn, "t/_shared/de/Unsubscribe.yaml.txt:1: warning: file ignored"},
		"locale in the name": {tree{"_shared/unsubscribe.de.yaml": own}, builtIn, "t/_shared/unsubscribe.de.yaml:1: warning: file ignored"},
	} {
		tt.files["a/body.html"] = "Hello"
		set, problems := tt.files.load()
		if !strings.Contains(problems, tt.problem) || tt.problem == "" && problems != "" {
			t.Errorf("%s: got the problems %q, want %q", name, problems, tt.problem)
		}
		if got := set.UnsubscribePage("de").Button; got != tt.button {
			t.Errorf("%s: got the button %q, want %q", name, got, tt.button)
		}
	}
}

// Kubernetes mounts a ConfigMap's folders as symbolic links.
func TestUnsubscribePage_SymbolicLinks(t *testing.T) {
	t.Parallel()
	set, problems := templates.Load(fstest.MapFS{
		"t/_shared":                            {Data: []byte("..data/_shared"), Mode: fs.ModeSymlink},
		"t/..data/_shared/de/unsubscribe.yaml": {Data: []byte("button: Abmelden")},
		"t/..data/_shared/nl":                  {Data: []byte("de"), Mode: fs.ModeSymlink},
	}, "t")
	for _, language := range []string{"de", "nl"} {
		if got := set.UnsubscribePage(language).Button; got != "Abmelden" || len(problems) > 0 {
			t.Errorf("%s: got %q, %v; want Abmelden", language, got, problems)
		}
	}
}
