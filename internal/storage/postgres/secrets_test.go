package postgres_test

import (
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// Nodes with the restricted role erase more than a batch of secrets that another node has accepted.
func TestSecrets_ErasedByOtherNodes(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	url := nodeRoleURL(t, owner)
	first := openTestLedger(t, url)
	intents := newIntents("code", 451, notifier.OrderSendFirst)
	for i := range intents[:450] {
		intents[i].Deliveries[0].Terms.ShortLived = true
	}
	stored, err := first.Accept(t.Context(), intents)
	if err != nil {
		t.Fatal(err)
	}
	var ids []notifier.DeliveryID
	for _, s := range stored {
		ids = append(ids, notifier.DeliveryID{Notification: s.ID})
	}
	if _, err := first.CancelMany(t.Context(), "shop", ids, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
		t.Fatal(err)
	}

	later := postgres.WithClock(func() time.Time { return time.Now().Add(2 * time.Hour) })
	var nodes sync.WaitGroup
	for range 3 {
		l := openTestLedger(t, url, later)
		nodes.Go(func() {
			for range 3 {
				if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	nodes.Wait()
	const remaining = `SELECT concat((SELECT count(content) FROM delivery), ' ', (SELECT count(*) FROM retention_deferred))`
	if got := selectStrings(t, owner, remaining)[0]; got != "1 0" {
		t.Errorf("got %q as the numbers of contents and scheduled erasures, want only the content without a secret", got)
	}
}
