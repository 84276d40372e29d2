package operators

import (
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

var bulkSize = flag.Int("bulk", 600, "the number of rows in TestBulkActions_AtScale")

// The test checks the counts of bulk actions, and logs their durations relative to accepting
// as many notifications. "make bench-bulk" runs it at full size.
func TestBulkActions_AtScale(t *testing.T) {
	deliverytest.RequireThoroughOrRace(t)
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		e, _, stop := deliverytest.StartEngine(t, l, sole)
		defer stop()
		ctx, n := t.Context(), *bulkSize
		accepting := acceptScheduled(t, e, n)
		t.Logf("accept %d: %.2f s", n, accepting.Seconds())
		measure := func(name string, f notifier.Filter, call func(notifier.Selection) (notifier.Acted, error)) {
			sel, done, began := deliverytest.NewSelection(f), 0, time.Now()
			for more := true; more; more = sel.Cursor != "" {
				got, err := call(sel)
				if err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				done, sel.Cursor = done+got.Done, got.Next
			}
			t.Logf("%s: %.2f times as long", name, time.Since(began).Seconds()/accepting.Seconds())
			if done != n {
				t.Errorf("%s changed %d rows, want %d", name, done, n)
			}
		}
		measure("cancel", notifier.Filter{Type: "alert"}, func(s notifier.Selection) (notifier.Acted, error) {
			return e.CancelAll(ctx, s, notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "wrong content"})
		})
		storeUnknown(t, l, n)
		measure("resolve", notifier.Filter{}, func(s notifier.Selection) (notifier.Acted, error) {
			return e.ResolveAll(ctx, s, notifier.Resolution{By: "ann", Force: true}, nil)
		})
		measure("redrive", notifier.Filter{}, func(s notifier.Selection) (notifier.Acted, error) {
			return e.RedriveAll(ctx, s, notifier.Redrive{By: "ann"})
		})
		measure("import", notifier.Filter{}, func(notifier.Selection) (got notifier.Acted, err error) {
			for got.Done < n && err == nil {
				addresses := make([]string, min(500, n-got.Done)) // the CLI's batch size
				for i := range addresses {
					addresses[i] = fmt.Sprintf("user%d@example.com", got.Done+i)
				}
				var rejected map[int]string
				if rejected, err = e.SuppressAll(notifier.Suppression{Tenant: "default"}, append(addresses, "")); len(rejected) != 1 {
					t.Errorf("rejected %v, want only the empty address", rejected)
				}
				got.Done += len(addresses)
			}
			return got, err
		})
	})
}

// acceptScheduled accepts n scheduled notifications, 100 at a time, and returns how long that took.
func acceptScheduled(t *testing.T, e *deliverytest.Engine, n int) time.Duration {
	var callers sync.WaitGroup
	began := time.Now()
	for first := range 100 {
		callers.Go(func() {
			for i := first; i < n && !t.Failed(); i += 100 {
				req := deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))
				req.SendAt = began.Add(time.Hour)
				if _, err := e.Accept(t.Context(), req); err != nil {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
	return time.Since(began)
}

// storeUnknown stores n deliveries with an unknown outcome, for an account that does not send.
func storeUnknown(t *testing.T, l deliverytest.CheckedLedger, n int) {
	lane := notifier.Lane{Channel: notifier.ChannelAPNs, Account: "idle", Priority: notifier.PriorityNormal}
	for first := 0; first < n; first += 200 {
		var intents []ledger.Intent
		for i := first; i < min(n, first+200); i++ {
			intents = append(intents,
				ledger.Intent{Tenant: "default", Key: "lost-" + deliverytest.NumberedKey(i), Type: "alert", Order: notifier.OrderSendFirst,
					Lease: ledger.FirstLease{Owner: "test", Count: 1},
					Deliveries: []notifier.Delivery{{Lane: lane, EffectKey: deliverytest.NumberedKey(i),
						Content: []byte("{}"), Terms: notifier.Terms{Lease: time.Hour}}}})
		}
		stored, err := l.Accept(t.Context(), intents)
		if err != nil {
			t.Fatal(err)
		}
		var ends []ledger.Completion
		for _, s := range stored {
			ends = append(ends, ledger.Completion{LeaseID: s.Leased[0].LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost})
		}
		if _, err := l.Complete(t.Context(), "test", ends); err != nil {
			t.Fatal(err)
		}
	}
}
