package delivery_test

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
)

// slowAccepts takes a second to store scheduled notifications, and counts the others that are leased as they are stored.
type slowAccepts struct {
	*faultyLedger
	leased int
}

func (l *slowAccepts) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	for i := range intents {
		if l.leased += intents[i].Lease.Count; !intents[i].SendAt.IsZero() {
			time.Sleep(time.Second)
		}
	}
	return l.faultyLedger.Accept(ctx, intents)
}

// A slot that becomes free while notifications wait for the ledger saves one of them a separate lease.
func TestAccept_ReservesSlotsWhenItWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const slots = 3
		ledger := new(slowAccepts)
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			ledger.faultyLedger = c.Ledger.Database().(*faultyLedger)
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Ledger = enginestore.NewHandle(ledger)
			shop.MaxInFlight = slots
			c.Accounts[notifier.ChannelAPNs]["shop"] = shop
		})
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(time.Second / 2)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		w.accept(newRequest("alert", "in flight"))
		var requests sync.WaitGroup
		scheduled := newRequest("alert", "scheduled")
		scheduled.SendAt = time.Now().Add(time.Minute)
		requests.Go(func() { w.accept(scheduled) })
		synctest.Wait()
		for i := range slots {
			requests.Go(func() { w.accept(newRequest("alert", fmt.Sprint(i))) })
		}
		if requests.Wait(); ledger.leased != 1+slots {
			t.Errorf("%d notifications were leased as they were stored, want %d", ledger.leased, 1+slots)
		}
	})
}
