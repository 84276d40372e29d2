package delivery_test

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// offsetClockLedger gives the ledger its own clock, offset from the local one.
type offsetClockLedger struct {
	enginetest.Shared
	off time.Duration
}

func (l *offsetClockLedger) now() time.Time { return time.Now().Add(l.off) }

func (l *offsetClockLedger) ReadClock(context.Context) (time.Time, error) { return l.now(), nil }

func (l *offsetClockLedger) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	now := l.now()
	lanes, err := l.Lanes(ctx)
	return lanes, now, err
}

func withClockOffset(t *testing.T, off time.Duration) option {
	return func(c *delivery.Config, p map[string]string) {
		l := &offsetClockLedger{enginetest.Shared{Database: c.Ledger.Database()}, off}
		withClock(t, l.now)(c, p)
		c.Ledger = enginestore.NewHandle(l)
	}
}

// withLongLivedType adds the type "lasting", whose expiry is longer than the clock skew.
var withLongLivedType = withPolicy("lasting", "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 24h\nlease: 10s\ndata: {n: {required: true}}\n")

// Resumed deliveries are due by the ledger's clock, even if the node's clock is behind.
func TestPause_ResumedByTheLedgersClock(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]time.Duration{"ahead": 40 * time.Minute, "behind": -40 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, withSharedLedger, withLongLivedType, withClockOffset(t, off))
			p := w.pause(notifier.Pause{Type: "lasting", Why: "a test"})
			id := w.accept(newRequest("lasting", "k")).ID
			w.waitPaused(id)
			w.resume(p.ID)
			if got := w.waitEnded(id); got.State != notifier.StateSent || len(got.Attempts) != 1 {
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
	w := newWorld(t, withSharedLedger, withLongLivedType, withClockOffset(t, -behind))
	end := time.Now().Add(-behind / 4)
	waitUntil(t, "the node has read the ledger's clock and accepts the pause", func() bool {
		_, err := w.engine.Pause(notifier.Pause{Type: "lasting", Why: "a test", Until: end})
		return err == nil
	})
	id := w.accept(newRequest("lasting", "k")).ID
	w.waitPaused(id)
	if next := w.readStored(id).NextAttemptAt; next == nil || next.Before(end.Add(-time.Minute)) || next.After(end.Add(time.Minute)) {
		t.Errorf("next attempt at %v, want about %v, the end of the pause", next, end)
	}
}

// The age of a due delivery is measured on the ledger's clock.
func TestMetrics_AgesByTheLedgersClock(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	w := newWorld(t, withSharedLedger, withLongLivedType, withSlots(1), withRegistry(reg), withClockOffset(t, -40*time.Minute))
	answered := make(chan struct{})
	defer close(answered)
	w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
		<-answered
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
	w.accept(newRequest("lasting", "first"))
	<-w.provider.seen
	w.accept(newRequest("lasting", "second"))
	waitUntil(t, "the due delivery is under a minute old", func() bool {
		age := sumGauge(t, reg, "notifier_oldest_due_seconds")
		return age > 0 && age < 60
	})
}
