package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A journal excuses only a torn first page. SQLite could roll a longer file back to an empty ledger.
func TestVerifyLength_Journal(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	for name, tc := range map[string]struct {
		size, journalSize int
		want              error
	}{
		"torn first page":                {512, 512, nil},
		"torn first page, empty journal": {512, 0, errDamaged},
		"torn second page":               {pageSize + 512, 512, errDamaged},
	} {
		path := filepath.Join(t.TempDir(), "notifier.db")
		requireNoError(t, os.WriteFile(path, make([]byte, tc.size), 0o600))
		requireNoError(t, os.WriteFile(path+"-journal", make([]byte, tc.journalSize), 0o600))
		if err := verifyLength(path, pageSize); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}
