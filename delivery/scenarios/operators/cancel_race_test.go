package operators

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// When a cancellation races an attempt, exactly one wins. The response, the ledger and the
// provider's log agree on which.
func TestCancel_RacesTheAttempt(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, raceCancellations)
}

func raceCancellations(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
	e, p, stop := deliverytest.StartEngine(t, l, sole)
	defer stop()
	ctx := t.Context()
	told := make([]notifier.DeliveryState, cancelRaces)
	var racers sync.WaitGroup
	places := make(chan struct{}, 8)
	for i := range told {
		places <- struct{}{}
		racers.Go(func() {
			defer func() { <-places }()
			req := deliverytest.NewRequest([]string{"alert", "nudge"}[i%2], deliverytest.NumberedKey(i))
			if i%5 < 2 { // scheduled deliveries are leased by the dispatcher, not on acceptance
				req.SendAt = time.Now().Add(time.Duration(i%3) * time.Millisecond)
			}
			accepted, err := e.Accept(ctx, req)
			if err != nil {
				t.Errorf("accept: %v", err)
				return
			}
			for range i % 97 { // vary whether the cancel comes before, during or after the attempt
				runtime.Gosched()
			}
			n, err := e.Cancel(ctx, "default", accepted.ID, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "orders"})
			if err != nil {
				t.Errorf("cancel: %v", err)
				return
			}
			told[i] = n.Deliveries[0]
		})
	}
	racers.Wait()
	if t.Failed() {
		return
	}
	count := map[notifier.State]int{}
	for i := range told {
		count[told[i].State]++
		if err := e.Wait(ctx, "default", told[i].ID.Notification); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	for i := range told {
		checkCancelMatchesOutcome(t, e, p, &told[i])
	}
	for _, wrong := range l.Check(context.Background()) {
		t.Errorf("check: %s", wrong)
	}
	t.Logf("told %v; the provider saw %d", count, p.RequestCount())
}

// checkCancelMatchesOutcome compares the state that Cancel returned with the final state and the provider's
// log.
func checkCancelMatchesOutcome(t *testing.T, e *deliverytest.Engine, p *deliverytest.Provider, told *notifier.DeliveryState) {
	t.Helper()
	n, err := e.Notification(context.Background(), "default", told.ID.Notification)
	if err != nil {
		t.Error(err)
		return
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	requests := 0
	for _, seen := range p.Log {
		if seen.Delivery == told.ID {
			requests++
		}
	}
	// A delivery reported as in flight may end either way. Any other state is final.
	is := n.Deliveries[0].State
	agrees := told.State == is || told.State == notifier.StateSending
	if !agrees || !(is == notifier.StateCancelled && requests == 0 || is == notifier.StateSent && requests == 1) {
		t.Errorf("%s: Cancel returned %q, the final state is %s, and the provider received %d requests", n.Key, told.State, is, requests)
	}
}
