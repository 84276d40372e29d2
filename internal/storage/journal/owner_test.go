package journal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFiles_BelongToOneLedger(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	path := func(name string) string { return filepath.Join(root, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func(dir, ledger string) *Files {
		f := NewFiles(path(dir), DefaultMaxSize, func() bool { return false })
		f.Ledger = path(ledger)
		return f
	}
	wantUsable := func(f *Files) {
		t.Helper()
		_, _, err := f.Beat(t.Context(), 0)
		must(err)
		must(f.Close())
	}
	must(os.WriteFile(path("production.db"), nil, 0o600))
	must(os.WriteFile(path("copy.db"), nil, 0o600))
	must(os.Symlink(path("production.db"), path("link.db")))
	wantUsable(open("journal", "production.db"))
	wantUsable(open("journal", "link.db"))
	wantUsable(open("journal", "production.db"))

	must(os.CopyFS(path("copied journal"), os.DirFS(path("journal"))))
	wantUsable(open("copied journal", "copy.db"))

	f := open("journal", "copy.db")
	if _, err := f.Append(t.Context(), PartChoices, nil); err == nil || !strings.Contains(err.Error(), "belongs to the ledger "+path("production.db")) {
		t.Errorf("got %v for a copy, want an error that names the owner", err)
	}
	must(os.Rename(path("production.db"), path("replaced.db")))
	wantUsable(f)
}
