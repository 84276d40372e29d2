package stores

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// slowAccepts takes a second to store scheduled notifications, and counts the others that are leased as they are stored.
type slowAccepts struct {
	*deliverytest.FaultyLedger
	leased int
}

func (l *slowAccepts) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	for i := range intents {
		if l.leased += intents[i].Lease.Count; !intents[i].SendAt.IsZero() {
			time.Sleep(time.Second)
		}
	}
	return l.FaultyLedger.Accept(ctx, intents)
}

// A slot that becomes free while notifications wait for the ledger saves one of them a separate lease.
func TestAccept_ReservesSlotsWhenItWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const slots = 3
		ledger := new(slowAccepts)
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			ledger.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Ledger = enginestore.NewHandle(ledger)
			shop.MaxInFlight = slots
			c.Accounts[notifier.ChannelAPNs]["shop"] = shop
		})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(time.Second / 2)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		w.Accept(deliverytest.NewRequest("alert", "in flight"))
		var requests sync.WaitGroup
		scheduled := deliverytest.NewRequest("alert", "scheduled")
		scheduled.SendAt = time.Now().Add(time.Minute)
		requests.Go(func() { w.Accept(scheduled) })
		synctest.Wait()
		for i := range slots {
			requests.Go(func() { w.Accept(deliverytest.NewRequest("alert", fmt.Sprint(i))) })
		}
		if requests.Wait(); ledger.leased != 1+slots {
			t.Errorf("%d notifications were leased as they were stored, want %d", ledger.leased, 1+slots)
		}
	})
}
