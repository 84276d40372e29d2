package sqlite

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// After migration, searches find notifications from before the search indexes.
func TestOpen_MigratesSearch(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	in := newIntent("k")
	in.Recipient, in.Lease = "u_1", ledger.FirstLease{Owner: "me", Count: 1}
	stored, err := l.Accept(t.Context(), []ledger.Intent{in})
	requireNoError(t, err)
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: stored[0].Leased[0].LeaseID(), State: notifier.StateDead}})
	requireNoError(t, err)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoCapPauses + undoReplacedVersions + `DROP INDEX outcome_state; DROP INDEX outcome_reason; DROP INDEX evidence_kind; DROP INDEX evidence_reason;
			DROP TABLE directory; DROP TABLE tally; DROP TABLE tally_added; PRAGMA user_version = 7`)
	}))
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	for _, f := range []notifier.Filter{{State: notifier.StateDead}, {Recipient: in.Recipient}, {}} {
		page, err := l.Search(t.Context(), notifier.Search{Tenant: in.Tenant, Filter: f, Limit: 5})
		if err != nil || !slices.Equal(page.IDs, []notifier.ID{stored[0].ID}) {
			t.Errorf("%+v: got %v, %v; want %v", f, page.IDs, err, stored[0].ID)
		}
	}
}

// Searches page by ID, so IDs must increase across restarts even if the clock was set back.
func TestOpen_IDsIncreaseAcrossRestarts(t *testing.T) {
	t.Parallel()
	path, now := filepath.Join(t.TempDir(), "notifier.db"), time.Now()
	var last notifier.ID
	for range 3 {
		l, err := Open(t.Context(), path, WithClock(func() time.Time { return now }))
		requireNoError(t, err)
		stored, err := l.Accept(t.Context(), []ledger.Intent{newIntent(now.String())})
		requireNoError(t, err)
		requireNoError(t, l.Close())
		if id := stored[0].ID; slices.Compare(id[:], last[:]) <= 0 {
			t.Errorf("got %v after %v, want a later one", id, last)
		}
		last, now = stored[0].ID, now.Add(-time.Hour)
	}
}
