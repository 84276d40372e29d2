package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger/postgres"
)

// An earlier release ignores the key revision, so it could retry a redrive with a different key.
func TestRedrive_KeepsKeyUntilUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), privateDatabase(t)
	noError := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	execSQL(t, url, `DELETE FROM schema_version WHERE version IN (898, 899, 903)`)
	l := openTestLedger(t, nodeRoleURL(t, url))
	noError(l.Accept(ctx, newIntents("key", 1, notifier.OrderSendFirst)))
	for step, want := range []int{0, 0, 1} {
		leased, err := l.Lease(ctx, busyLane, 10, "node")
		if err != nil || len(leased) != 1 || leased[0].Terms.KeyRevision != want {
			t.Fatalf("step %d: got %+v, %v; want one delivery with the key revision %d", step, leased, err, want)
		}
		noError(l.Complete(ctx, "node", []notifier.Completion{{Hold: leased[0].Hold(), State: notifier.StateRejected,
			Reason: notifier.ReasonRefused, Called: true, Attempt: notifier.Attempt{Outcome: notifier.OutcomeRejected}}}))
		if step == 1 {
			noError(postgres.FinishUpgrade(ctx, url, true))
		}
		noError(l.Redrive(ctx, "shop", notifier.Redrive{ID: leased[0].ID}))
	}
}
