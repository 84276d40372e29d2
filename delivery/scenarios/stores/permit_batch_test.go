package stores

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// One commit can grant some permits and deny others. Exactly the attempts with a permit call the provider.
func TestClaimFirst_BatchWithGrantedAndDeniedPermits(t *testing.T) {
	t.Parallel()
	const batchSize = 3
	for denied := range batchSize {
		t.Run(fmt.Sprint("position ", denied), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stalled := &stalledPermit{hold: make(chan struct{})}
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", "order: claim_first\nchannels: [apns]\ndata: {n: {required: true}}\n"),
					func(c *delivery.Config, _ map[string]string) {
						stalled.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
						c.Ledger = enginestore.NewHandle(stalled)
					})
				// The first permit stalls, so the others queue for one batch.
				var ids []notifier.ID
				for i := range 1 + batchSize {
					ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
					synctest.Wait()
				}
				cancelled := ids[1+denied]
				if _, err := w.Engine.Cancel(t.Context(), "default", cancelled, notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann"}); err != nil {
					t.Fatal(err)
				}
				close(stalled.hold)
				for _, id := range ids {
					w.WaitEnded(id)
				}
				w.Stop()

				if got := stalled.calls.Load(); got != 2 {
					t.Errorf("got %d permit writes, want the stalled one and one batch", got)
				}
				requests := map[notifier.ID]int{}
				for _, e := range w.Provider.Log {
					requests[e.Delivery.Notification]++
				}
				for i, id := range ids {
					want := 1
					if id == cancelled {
						want = 0
					}
					if requests[id] != want {
						t.Errorf("notification %d: the provider got %d requests, want %d", i, requests[id], want)
					}
				}
			})
		})
	}
}
