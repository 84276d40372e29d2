package stores

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// hangingLedger hangs on the first query of each kind, like a connection to a host that lost
// power.
type hangingLedger struct {
	*deliverytest.FaultyLedger
	mu    sync.Mutex
	asked map[string]int
}

func (s *hangingLedger) hangOnFirstQuery(ctx context.Context, kind string) error {
	s.mu.Lock()
	s.asked[kind]++
	first := s.asked[kind] == 1
	s.mu.Unlock()
	if !first {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

func (s *hangingLedger) Expire(ctx context.Context, limit int) ([]ledger.Swept, error) {
	if err := s.hangOnFirstQuery(ctx, "expire"); err != nil {
		return nil, err
	}
	return s.FaultyLedger.Expire(ctx, limit)
}

func (s *hangingLedger) Lanes(ctx context.Context) (map[notifier.Lane]time.Time, error) {
	if err := s.hangOnFirstQuery(ctx, "lanes"); err != nil {
		return nil, err
	}
	return s.FaultyLedger.Lanes(ctx)
}

func (s *hangingLedger) KeptReceipts(ctx context.Context, keep time.Duration, limit int) ([]notifier.Receipt, int, error) {
	if err := s.hangOnFirstQuery(ctx, "receipts"); err != nil {
		return nil, 0, err
	}
	return s.FaultyLedger.KeptReceipts(ctx, keep, limit)
}

func (s *hangingLedger) Delivery(ctx context.Context, id notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error) {
	if err := s.hangOnFirstQuery(ctx, "delivery"); err != nil {
		return nil, nil, err
	}
	return s.FaultyLedger.Delivery(ctx, id)
}

// Every hung ledger query times out and is retried, so no loop or attempt blocks forever.
func TestLedger_HungQueriesTimeOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l *hangingLedger
		w := deliverytest.NewWorld(t, deliverytest.WithReceipts, func(c *delivery.Config, _ map[string]string) {
			ledger, _ := c.Ledger.Database().(*deliverytest.FaultyLedger)
			l = &hangingLedger{FaultyLedger: ledger, asked: map[string]int{}}
			c.Ledger = enginestore.NewHandle(l)
		})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply) // forces a retry, which first checks for receipts
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID); d.State != notifier.StateSent {
			t.Errorf("got %s %s, want sent", d.State, d.Reason)
		}
		deliverytest.WaitUntil(t, "every query was retried", func() bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.asked["expire"] > 1 && l.asked["lanes"] > 1 && l.asked["receipts"] > 1 && l.asked["delivery"] > 0
		})
	})
}
