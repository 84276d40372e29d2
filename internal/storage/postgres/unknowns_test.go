package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// A few unknown outcomes are counted on every call. A thousand are counted once, and the result is reused.
func TestUnknowns_LargeCountsAreReused(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	addUnknowns := func(prefix string, n int) {
		t.Helper()
		if _, err := l.Accept(t.Context(), newIntents(prefix, n, notifier.OrderSendFirst)); err != nil {
			t.Fatal(err)
		}
		leased, err := l.Lease(t.Context(), busyLane, n, "me")
		if err != nil {
			t.Fatal(err)
		}
		var ends []ledger.Completion
		for _, d := range leased {
			ends = append(ends, ledger.Completion{
				LeaseID: d.LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true,
				Attempt: ledger.Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost},
			})
		}
		if _, err := l.Complete(t.Context(), "me", ends); err != nil {
			t.Fatal(err)
		}
	}
	wantCount := func(want int) {
		t.Helper()
		if byType, err := l.Unknowns(t.Context()); err != nil || len(byType) != 1 || byType[0].Count != want {
			t.Errorf("Unknowns: got %+v, %v; want a count of %d", byType, err, want)
		}
		if backlog, err := l.Backlog(t.Context()); err != nil || len(backlog) != 1 || backlog[0].Count != want {
			t.Errorf("Backlog: got %+v, %v; want a count of %d", backlog, err, want)
		}
	}
	addUnknowns("a", postgres.ManyUnknowns-1)
	wantCount(postgres.ManyUnknowns - 1)
	addUnknowns("b", 1)
	wantCount(postgres.ManyUnknowns)
	addUnknowns("c", 1)
	wantCount(postgres.ManyUnknowns)
	postgres.ExpireUnknowns(l)
	wantCount(postgres.ManyUnknowns + 1)
}
