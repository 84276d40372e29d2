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
)

// outcomeOutage is a ledger that stores no outcomes before a given time.
type outcomeOutage struct {
	*faultyLedger
	until time.Time
	hangs bool
}

func (l outcomeOutage) Complete(ctx context.Context, o ledger.Owner, c []ledger.Completion) ([]ledger.WriteResult, error) {
	if time.Now().After(l.until) {
		return l.faultyLedger.Complete(ctx, o, c)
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
				w := newWorld(t, withSlots(2*tc.inFlight), func(c *delivery.Config, _ map[string]string) {
					c.Drain = 20 * time.Second
					c.Ledger = enginestore.NewHandle(outcomeOutage{c.Ledger.Database().(*faultyLedger), time.Now().Add(tc.outage), tc.hangs})
				})
				respond := make(chan struct{})
				w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
					<-respond
					return channels.Result{Outcome: notifier.OutcomeSent}
				}
				var last notifier.ID
				for i := range tc.inFlight {
					last = w.accept(newRequest("nudge", numberedKey(i))).ID
				}
				waitUntil(t, "every call is in flight", func() bool { return w.provider.requestCount() == tc.inFlight })
				close(respond)

				began := time.Now()
				w.stop()
				if took := time.Since(began); took > tc.limit {
					t.Errorf("the shutdown took %s on the fake clock, want at most %s", took, tc.limit)
				}
				next := openWorld(t, w.path)
				if got := next.summarizeEnd(next.waitEnded(last)); got.State != tc.want || got.Requests != 0 {
					t.Errorf("got %+v after a restart, want %s without another request", got, tc.want)
				}
			})
		})
	}
}
