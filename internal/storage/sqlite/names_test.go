package sqlite

import (
	"maps"
	"path/filepath"
	"testing"

	"github.com/notifier/notifier/internal/storage/typename"
)

// A rename in the same deploy as the migration is noticed only if the former name counts as configured.
func TestMigrate_RecordsUsedTypes(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoFormat + `DROP TABLE tally;
			CREATE TABLE tally (tenant, span, minute, type, channel, state, reason, count);
			INSERT INTO tally VALUES ('shop', 15, unixepoch() / 60 - 30 * 24 * 60, 'monthly', 'email', 'sent', '', 1),
				('shop', 15, unixepoch() / 60 - 200 * 24 * 60, 'advent', 'email', 'sent', '', 1);
			PRAGMA user_version = 23`)
	}))
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	history, err := l.TypeHistory(t.Context())
	requireNoError(t, err)
	if want := map[string]bool{"monthly": true, "advent": false}; !maps.Equal(history.Types, want) || !history.Estimated {
		t.Errorf("got %+v, want the estimate %v", history, want)
	}

	// Of the types that were never used, only a mailing can be taken for the successor.
	requireNoError(t, l.RecordNames(t.Context(), typename.Config{"weekly": {Links: true}, "reset": {}}, nil))
	history, err = l.TypeHistory(t.Context())
	requireNoError(t, err)
	if want := map[typename.Rename]bool{{Type: "weekly", Former: "monthly"}: false}; !maps.Equal(history.Renames, want) || history.Estimated {
		t.Errorf("after a start: got %+v, want only %v", history, want)
	}
}
