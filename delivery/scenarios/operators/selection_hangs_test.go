package operators

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// stuckLedger returns many search results but hangs when one of them is read.
type stuckLedger struct{ *deliverytest.FaultyLedger }

func (stuckLedger) Search(context.Context, notifier.Search) (page notifier.Page, err error) {
	for i := range 100 {
		page.IDs = append(page.IDs, notifier.NewID(time.Now(), uint16(i), [8]byte{}))
	}
	return page, nil
}

func (stuckLedger) Notification(ctx context.Context, _ string, _ notifier.ID) (*notifier.Notification, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// If the ledger hangs, a bulk action fails before the HTTP server's 30-second timeout.
func TestCancelAll_LedgerHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(stuckLedger{c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
		began := time.Now()
		_, err := w.Engine.CancelAll(t.Context(), deliverytest.NewSelection(notifier.Filter{Type: "alert"}),
			notifier.Cancellation{Reason: notifier.ReasonCaller})
		if took := time.Since(began); err == nil || took >= 30*time.Second {
			t.Errorf("got %v after %s, want an error before the server's timeout", err, took)
		}
	})
}
