package delivery_test

import (
	"context"
	"errors"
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

// outcomeOutage is a ledger that stores no outcomes before a given time.
type outcomeOutage struct {
	*deliverytest.FaultyLedger
	until time.Time
	hangs bool
}

func (l outcomeOutage) Complete(ctx context.Context, o ledger.Owner, c []ledger.Completion) ([]ledger.WriteResult, error) {
	if time.Now().After(l.until) {
		return l.FaultyLedger.Complete(ctx, o, c)
	}
	if l.hangs {
		<-ctx.Done()
	}
	return nil, errors.New("the ledger is not writable")
}

// A shutdown retries outcome writes for the length of the drain. The next process recovers the rest without a duplicate.
func TestDrain_UnwritableLedger(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		outage, limit time.Duration
		hangs         bool
		inFlight      int
		want          notifier.State
	}{
		"recovers": {outage: 15 * time.Second, limit: 17 * time.Second, inFlight: 1, want: notifier.StateSent},
		"fails":    {outage: time.Hour, limit: 21 * time.Second, inFlight: 1, want: notifier.StateUnknown},
		"hangs":    {outage: time.Hour, limit: 25 * time.Second, inFlight: 150, hangs: true, want: notifier.StateUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithSlots(2*tc.inFlight), func(c *delivery.Config, _ map[string]string) {
					c.Drain = 20 * time.Second
					c.Ledger = enginestore.NewHandle(outcomeOutage{c.Ledger.Database().(*deliverytest.FaultyLedger), time.Now().Add(tc.outage), tc.hangs})
				})
				respond := make(chan struct{})
				w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
					<-respond
					return channels.Result{Outcome: notifier.OutcomeSent}
				}
				var last notifier.ID
				for i := range tc.inFlight {
					last = w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID
				}
				deliverytest.WaitUntil(t, "every call is in flight", func() bool { return w.Provider.RequestCount() == tc.inFlight })
				close(respond)

				began := time.Now()
				w.Stop()
				if took := time.Since(began); took > tc.limit {
					t.Errorf("the shutdown took %s on the fake clock, want at most %s", took, tc.limit)
				}
				next := deliverytest.OpenWorld(t, w.Path)
				if got := next.SummarizeEnd(next.WaitEnded(last)); got.State != tc.want || got.Requests != 0 {
					t.Errorf("got %+v after a restart, want %s without another request", got, tc.want)
				}
			})
		})
	}
}
