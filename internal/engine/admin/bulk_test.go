package admin

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// hookedLedger runs a hook before each cancellation.
type hookedLedger struct {
	*sqlite.Ledger
	before func()
}

func (l hookedLedger) CancelMany(_ context.Context, tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) ([]action.Cancelled, error) {
	l.before()
	return l.Ledger.CancelMany(context.Background(), tenant, ids, by)
}

// Every delivery is counted once, although sending continues and the request runs out of time.
func TestCancelAll_CountsSendsDuringTheRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		intents := make([]ledger.Intent, 5100) // more than a search reads at a time
		for i := range intents {
			key := strconv.Itoa(i)
			intents[i] = ledger.Intent{Tenant: tenant, Key: key, Type: enginetest.Type, Order: notifier.OrderSendFirst,
				Deliveries: []notifier.Delivery{{Lane: f.Lane, EffectKey: key, Terms: notifier.Terms{Lease: time.Minute}}}}
		}
		_, err := f.Ledger.Accept(t.Context(), intents)
		enginetest.Must(t, err)
		sent := 0
		f.Ledger = store.New(hookedLedger{f.Ledger.Database.(*sqlite.Ledger), func() {
			leased, err := f.Ledger.Lease(t.Context(), f.Lane, 1, enginetest.Owner)
			enginetest.Must(t, err)
			_, err = f.Ledger.Complete(t.Context(), enginetest.Owner, []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateSent}})
			enginetest.Must(t, err)
			sent++
			time.Sleep(time.Second)
		}})
		s, sel, cancelled, tooLate, calls := newService(f), selectAll(), 0, 0, 0
		for ; calls == 0 || sel.Cursor != ""; calls++ {
			got, err := s.CancelAll(t.Context(), sel, notifier.Cancellation{Reason: notifier.ReasonCaller})
			enginetest.Must(t, err)
			cancelled, tooLate, sel.Cursor = cancelled+got.Done, tooLate+got.Refused, got.Next
		}
		if calls != 2 || tooLate != sent || cancelled != len(intents)-sent {
			t.Errorf("%d calls cancelled %d, with %d too late; want 2 calls and %d of %d too late", calls, cancelled, tooLate, sent, len(intents))
		}
	})
}
