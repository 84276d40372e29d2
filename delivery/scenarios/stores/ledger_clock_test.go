package stores

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// withLongLivedType adds the type "lasting", whose expiry is longer than the clock skew.
var withLongLivedType = deliverytest.WithPolicy("lasting",
	"order: send_first\nchannels: [{channel: apns}]\nexpires_after: 24h\nlease: 10s\ndata: {n: {required: true}}\n")

// Resumed deliveries are due by the ledger's clock, even if the node's clock is behind.
func TestPause_ResumedByTheLedgersClock(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]time.Duration{"ahead": 40 * time.Minute, "behind": -40 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, withLongLivedType, deliverytest.WithClockOffset(t, off))
			p := w.Pause(notifier.Pause{Type: "lasting", Why: "a test"})
			id := w.Accept(deliverytest.NewRequest("lasting", "k")).ID
			w.WaitPaused(id)
			w.Resume(p.ID)
			if got := w.WaitEnded(id); got.State != notifier.StateSent || len(got.Attempts) != 1 {
				t.Errorf("got %s after %d attempts, want it sent by the first", got.State, len(got.Attempts))
			}
		})
	}
}

// A timed pause ends by the ledger's clock. A node whose clock is ahead postpones a delivery once, to the end of the
// pause, instead of retrying it every second.
func TestPause_PostponesByLedgerClock(t *testing.T) {
	t.Parallel()
	const behind = 40 * time.Minute
	w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, withLongLivedType, deliverytest.WithClockOffset(t, -behind))
	end := time.Now().Add(-behind / 4)
	deliverytest.WaitUntil(t, "the node has read the ledger's clock and accepts the pause", func() bool {
		_, err := w.Engine.Pause(notifier.Pause{Type: "lasting", Why: "a test", Until: end})
		return err == nil
	})
	id := w.Accept(deliverytest.NewRequest("lasting", "k")).ID
	w.WaitPaused(id)
	if next := w.ReadStored(id).NextAttemptAt; next == nil || next.Before(end.Add(-time.Minute)) || next.After(end.Add(time.Minute)) {
		t.Errorf("next attempt at %v, want about %v, the end of the pause", next, end)
	}
}

// The age of a due delivery is measured on the ledger's clock.
func TestMetrics_AgesByTheLedgersClock(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, withLongLivedType, deliverytest.WithSlots(1),
		deliverytest.WithRegistry(reg), deliverytest.WithClockOffset(t, -40*time.Minute))
	answered := make(chan struct{})
	defer close(answered)
	w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
		<-answered
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
	w.Accept(deliverytest.NewRequest("lasting", "first"))
	<-w.Provider.Seen
	w.Accept(deliverytest.NewRequest("lasting", "second"))
	deliverytest.WaitUntil(t, "the due delivery is under a minute old", func() bool {
		age := deliverytest.SumGauge(t, reg, "notifier_oldest_due_seconds")
		return age > 0 && age < 60
	})
}
