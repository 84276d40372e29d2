package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/ledger/postgres"
)

// A node stops sending if it cannot refresh its pauses, so one tenant's slow searches must not delay that.
func TestPauses_DuringSlowQueries(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	created, err := l.Pause(ctx, notifier.Pause{Tenant: "shop", Cause: notifier.PauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	postgres.OccupyReadConnections(t, l)
	if got, err := l.Pauses(ctx); err != nil || len(got) != 1 || got[0].ID != created.ID {
		t.Errorf("got the pauses %+v, %v; want %s", got, err, created.ID)
	}
	if got, err := l.Approvals(ctx); err != nil || len(got) != 0 {
		t.Errorf("got the approvals %+v, %v; want none", got, err)
	}
}

// A held delivery reads its tombstone only when it is leased, so the pause after a restore must not keep it postponed.
func TestResume_ReleasesDeliveriesHeldForRewind(t *testing.T) {
	t.Parallel()
	for cause, want := range map[notifier.PauseCause]int{notifier.PauseRewound: 1, notifier.PauseOperator: 0} {
		t.Run(string(cause), func(t *testing.T) {
			t.Parallel()
			ctx, l := t.Context(), openTestLedger(t, pooledDatabase(t))
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			in := newIntents("a", 1, notifier.OrderClaimFirst)
			in[0].Lease = notifier.FirstLease{Owner: "me", Count: 1}
			stored, err := l.Accept(ctx, in)
			must(err)
			earlier, err := l.Pause(ctx, notifier.Pause{Type: in[0].Type, Cause: notifier.PauseOperator})
			must(err)
			_, err = l.Return(ctx, "me", []notifier.Return{{Hold: stored[0].Leased[0].Hold(), Reason: notifier.ReasonPaused, After: time.Hour}})
			must(err)
			_, err = l.Pause(ctx, notifier.Pause{Order: notifier.OrderClaimFirst, Cause: cause})
			must(err)

			_, _, err = l.Resume(ctx, earlier.ID, "operator", "")
			must(err)
			_, err = l.Sweep(ctx, 10, false)
			must(err)
			if leased, err := l.Lease(ctx, busyLane, 10, "me"); err != nil || len(leased) != want {
				t.Errorf("got %d leases, %v; want %d", len(leased), err, want)
			}
		})
	}
}
