package sqlite

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A ledger whose schema predates the per-minute counts (tallies) starts counting after migration, and still lists its
// earlier dead deliveries. The counts and the list survive a restart.
func TestOpen_MigratesTallies(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	in := newIntent("k")
	in.Lease = ledger.FirstLease{Owner: "me", Count: 1}
	stored, err := l.Accept(t.Context(), []ledger.Intent{in})
	requireNoError(t, err)
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: stored[0].Leased[0].LeaseID(), State: notifier.StateDead}})
	requireNoError(t, err)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoCapPauses + undoReplacedVersions + `DROP TABLE tally; DROP TABLE tally_added; PRAGMA user_version = 8`)
	}))
	requireNoError(t, l.Close())

	now := time.Now()
	for n := range int64(2) {
		l, err = Open(t.Context(), path)
		requireNoError(t, err)
		sent := ledger.TenantTally{Tenant: in.Tenant, Tally: ledger.Tally{From: now, Type: in.Type, State: notifier.StateSent, Count: 1}}
		requireNoError(t, l.AddTallies(t.Context(), "me", n+1, []ledger.TenantTally{sent}))
		if got, err := l.Tallies(t.Context(), in.Tenant, now, time.Hour); err != nil || len(got) != 1 || got[0].Count != n+1 {
			t.Errorf("got %+v, %v; want %d that were sent", got, err, n+1)
		}
		if got, err := l.Unresolved(t.Context(), in.Tenant); err != nil || len(got) != 1 || got[0].Count != 1 {
			t.Errorf("got %+v, %v; want the one that died before", got, err)
		}
		requireNoError(t, l.Close())
	}
}
