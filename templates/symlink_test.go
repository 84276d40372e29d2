package templates_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/templates"
)

// The directory tree is that of a Kubernetes ConfigMap volume, plus cyclic and broken links.
func TestLoad_Symlinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"..1/note/sms.yaml":    {Data: []byte("text: Hello")},
		"..1/note/fr/sms.yaml": {Data: []byte("text: Bonjour")},
		"..1/bad/sms.yaml":     {Data: []byte("text: Hello")},
	}); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{
		"..data": "..1", "self": ".", "up": "..", "loop": "loop", "gone": "missing",
		"note": "..data/note", "bad": "..data/bad", "..1/bad/email.yaml": "email.yaml",
		"..1/note/fr-CA": "fr", "..1/note/en": ".", "..1/note/up": "..", "..1/note/de": "de", "..1/note/fr/it": "..",
	} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	set, problems := templates.Load(os.DirFS(dir), ".")
	var got []string
	for _, tmpl := range set.All() {
		got = append(got, tmpl.File)
	}
	for _, p := range problems {
		got = append(got, "error in "+p.File)
	}
	want := []string{"bad/sms.yaml", "note/en/sms.yaml", "note/fr-CA/sms.yaml", "note/fr/sms.yaml", "note/sms.yaml", "error in bad/email.yaml"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Load (-want +got):\n%s", diff)
	}
}
