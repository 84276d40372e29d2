package postgres_test

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/route"
)

// routedIntents returns send_first intents with two hops.
func routedIntents(prefix string, n int) []notifier.Intent {
	intents := newIntents(prefix, n, notifier.OrderSendFirst)
	for i := range intents {
		hops := slices.Repeat(intents[i].Deliveries, 2)
		hops[0].Terms.Hop, hops[0].Terms.GiveUpAfter, hops[1].Terms.Hop = 1, time.Minute, 2
		intents[i].Deliveries = hops
	}
	return intents
}

// A node of an earlier release would close the resumed route, and leave its later hops waiting.
func TestAdvanceRoute_ResumesOnlyAfterUpgrade(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), privateDatabase(t)
	execSQL(t, url, `UPDATE schema_version SET version = version + 2000 WHERE version BETWEEN 898 AND 999`)
	l := openTestLedger(t, url)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(l.Accept(ctx, routedIntents("k", 1)))
	leased, err := l.Lease(ctx, busyLane, 1, "me")
	must(nil, err)
	id := leased[0].ID
	must(l.Complete(ctx, "me", []notifier.Completion{{Hold: leased[0].Hold(), State: notifier.StateSent, Called: true, Attempt: notifier.Attempt{Outcome: notifier.OutcomeSent}}}))
	must(l.AdvanceRoute(ctx, id.Notification, route.Options{}))
	bounce := notifier.Receipt{Delivery: id, State: notifier.StateRejected, Reason: notifier.ReasonRefused}
	must(nil, l.Witness(ctx, "provider", []notifier.Evidence{bounce.Evidence()}))
	for want := range 2 {
		result, err := l.AdvanceRoute(ctx, id.Notification, route.Options{Reopen: true})
		if err != nil || len(result.Created) != want {
			t.Errorf("got %+v, %v; want %d new deliveries", result, err, want)
		}
		execSQL(t, url, `UPDATE schema_version SET version = version - 2000 WHERE version > 2000`)
	}
}
