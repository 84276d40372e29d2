package evidence

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// slowLedger counts some calls, and makes each take a millisecond, so that concurrent receipts always overlap.
type slowLedger struct {
	*sqlite.Ledger
	reads, suppressions atomic.Int64
}

func (l *slowLedger) Delivery(ctx context.Context, id notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error) {
	l.reads.Add(1)
	defer time.Sleep(time.Millisecond)
	return l.Ledger.Delivery(ctx, id)
}

func (l *slowLedger) Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error) {
	l.suppressions.Add(1)
	time.Sleep(time.Millisecond)
	return l.Ledger.Suppress(ctx, s)
}

// newSlowNode returns the Receipts of a new node on f's ledger.
func newSlowNode(t *testing.T, f *enginetest.Fixture, observer Observer) (*Receipts, *slowLedger) {
	slow := &slowLedger{Ledger: f.Ledger.Database.(*sqlite.Ledger)}
	l := store.New(slow)
	suppressions, err := suppression.New(l, f.Accounts, names.New(l, f.Rules, f.Log), nil, f.Log)
	enginetest.Must(t, err)
	return NewReceipts(l, providerMap{}.get, suppressions, stats.New(l, enginetest.Owner, true, f.Log), observer, f.Log), slow
}

func receiptFor(l *ledger.Leased, state notifier.State) *notifier.Receipt {
	return &notifier.Receipt{Channel: l.Lane.Channel, Account: l.Lane.Account, Delivery: l.ID, State: state, ProviderID: "SM1"}
}

type receiptCounter struct{ atomic.Int64 }

func (c *receiptCounter) Received(*notifier.Receipt, time.Time, time.Time) { c.Add(1) }

func TestSaveReceipt_TwoNodesCountADuplicateOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		r := receiptFor(f.Unknown("k"), notifier.StateDelivered)
		var counted receiptCounter
		var nodes sync.WaitGroup
		for range 2 {
			node, _ := newSlowNode(t, f, &counted)
			nodes.Go(func() {
				if err := node.saveReceipt(t.Context(), r); err != nil {
					t.Error(err)
				}
			})
		}
		nodes.Wait()
		if got := counted.Load(); got != 1 {
			t.Errorf("the receipt was counted %d times", got)
		}
	})
}

func TestSaveReceipt_Reads(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	node, slow := newSlowNode(t, f, nil)
	l := f.Unknown("k")
	for _, step := range []struct {
		state notifier.State
		reads int64
	}{{notifier.StateSent, 1}, {notifier.StateDelivered, 1}, {notifier.StateDelivered, 1}, {notifier.StateRejected, 2}} {
		enginetest.Must(t, node.saveReceipt(t.Context(), receiptFor(l, step.state)))
		if got := slow.reads.Swap(0); got != step.reads {
			t.Errorf("%s: got %d reads, want %d", step.state, got, step.reads)
		}
	}
}

// The state that is computed without a read is the ledger's, for every sequence of three receipts.
func TestStateAfter_AgreesWithTheLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		node, _ := newSlowNode(t, f, nil)
		states := []notifier.State{notifier.StateSent, notifier.StateDelivered, notifier.StateRejected}
		for name, start := range map[string]func(string) *ledger.Leased{"in flight": f.Lease, "unknown": f.Unknown} {
			for n := range 27 {
				l := start(name + strconv.Itoa(n))
				sequence := []notifier.State{states[n%3], states[n/3%3], states[n/9]}
				for i, state := range sequence {
					r := receiptFor(l, state)
					r.ProviderID = strconv.Itoa(i % 2) // the delivery was sent twice
					previous := f.State(l.ID)
					enginetest.Must(t, node.saveReceipt(t.Context(), r))
					got, _, err := node.stateAfter(t.Context(), previous, r)
					if want, _ := effectiveState(f.State(l.ID)); got != want || err != nil {
						t.Errorf("%s, then %v: got %s, %v; want %s", name, sequence[:i+1], got, err, want)
					}
				}
			}
		}
	})
}

// Suppressions take only a few connections, precede their receipts, and do not delay other receipts.
func TestSaveBatch_LimitsSuppressions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		node, slow := newSlowNode(t, f, nil)
		receipts := make([]notifier.Receipt, 20)
		for i := range receipts {
			receipts[i] = *receiptFor(f.Unknown(strconv.Itoa(i)), notifier.StateDelivered)
			receipts[i].Complaint = i%2 == 0
		}
		saved := make(chan error)
		go func() { saved <- node.saveBatch(t.Context(), receipts) }()
		time.Sleep(1500 * time.Microsecond) // the first suppressions are in flight
		if got := slow.suppressions.Load(); got != maxSingleCalls {
			t.Errorf("got %d concurrent suppressions, want %d", got, maxSingleCalls)
		}
		for _, r := range receipts {
			if stored := len(f.State(r.Delivery).Receipts) > 0; stored == r.Complaint {
				t.Errorf("complaint %t: got stored %t", r.Complaint, stored)
			}
		}
		enginetest.Must(t, <-saved)
		if got := slow.suppressions.Load(); got != 10 {
			t.Errorf("got %d suppressions, want 10", got)
		}
	})
}
