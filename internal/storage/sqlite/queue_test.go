package sqlite

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// After the migration of the lease index, the sweep recovers earlier leases and permits, and leaves
// waiting deliveries alone.
func TestOpen_MigratesLeaseIndex(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	accept := func(key string, leases int) ledger.Stored {
		in := newIntent(key)
		in.Order, in.Lease = notifier.OrderClaimFirst, ledger.FirstLease{Owner: "me", Count: leases}
		stored, err := l.Accept(t.Context(), []ledger.Intent{in})
		requireNoError(t, err)
		return stored[0]
	}
	giveBack := func(s ledger.Stored, after time.Duration) {
		_, err := l.Return(t.Context(), "me", []ledger.Return{{LeaseID: s.Leased[0].LeaseID(), After: after}})
		requireNoError(t, err)
	}
	leased, permitted, again := accept("leased", 1), accept("permitted", 1), accept("leased again", 1)
	_, err = l.Permit(t.Context(), "me", []ledger.Permit{{LeaseID: permitted.Leased[0].LeaseID(), For: time.Minute}})
	requireNoError(t, err)
	giveBack(again, 0)
	_, err = l.Lease(t.Context(), newIntent("").Deliveries[0].Lane, 1, "me")
	requireNoError(t, err)
	giveBack(accept("returned", 1), time.Hour)
	accept("waiting", 0)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoCapPauses + undoReplacedVersions + `DROP INDEX queue_open; CREATE INDEX queue_open ON queue (lease_until) WHERE state <> 'pending'; PRAGMA user_version = 9`)
	}))
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	swept, err := l.Sweep(t.Context(), 10, true)
	requireNoError(t, err)
	got := make(map[notifier.ID]notifier.State)
	for _, s := range swept {
		got[s.ID.Notification] = s.State
	}
	want := map[notifier.ID]notifier.State{leased.ID: notifier.StatePending, permitted.ID: notifier.StateUnknown, again.ID: notifier.StatePending}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("swept (-want +got):\n%s", diff)
	}
	for _, wrong := range l.Check(t.Context()) {
		t.Errorf("check: %s", wrong)
	}
}
