package delivery_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// slowToConnect is a channel that blocks twice: before sending, as if connecting, and afterwards, as if waiting for a
// response.
type slowToConnect struct {
	connected, answered chan struct{}
	// ahead counts the calls that are still connecting, most is its peak, and onWire counts the calls past that point.
	ahead, most, onWire atomic.Int64
}

func (s *slowToConnect) Send(_ context.Context, c *channels.Call) channels.Result {
	n := s.ahead.Add(1)
	for most := s.most.Load(); n > most && !s.most.CompareAndSwap(most, n); most = s.most.Load() {
	}
	<-s.connected
	s.ahead.Add(-1)
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	s.onWire.Add(1)
	<-s.answered
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (*slowToConnect) Close() error { return nil }

// The permit window limits the requests that have a permit but are not yet sent. It does not limit calls in flight.
func TestClaimFirst_PermitWindow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const batch, messages = 32, 70
		slow := &slowToConnect{connected: make(chan struct{}), answered: make(chan struct{})}
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: slow}
		})
		ids := make([]notifier.ID, messages)
		for i := range ids {
			ids[i] = w.accept(newRequest("nudge", numberedKey(i))).ID
		}
		waitUntil(t, "one batch has its permits", func() bool { return slow.ahead.Load() == batch })
		close(slow.connected)
		waitUntil(t, "all are on the wire at once", func() bool { return slow.onWire.Load() == messages })
		close(slow.answered)
		for _, id := range ids {
			if d := w.waitEnded(id); d.State != notifier.StateSent {
				t.Errorf("%s ended %s %s", d.ID, d.State, d.Reason)
			}
		}
		if most := slow.most.Load(); most > batch {
			t.Errorf("%d calls were permitted and had not passed their gate, want at most %d", most, batch)
		}
	})
}

// An attempt whose permit fails gives up its place in the window. Otherwise a ledger outage would stop the account for good.
func TestClaimFirst_FailedPermitsLeaveWindow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 40 // more than fit in the window
		w := newWorld(t)
		w.ledger.setFaults(func() error { return errAway }, nil)
		ids := make([]notifier.ID, messages)
		for i := range ids {
			ids[i] = w.accept(newRequest("nudge", numberedKey(i))).ID
		}
		time.Sleep(3 * time.Second)
		w.ledger.setFaults(nil, nil)
		time.Sleep(10 * time.Second)
		for _, id := range ids {
			if d := w.readStored(id); d.State != notifier.StateSent {
				t.Fatalf("%s is %s %s, want it sent", d.ID, d.State, d.Reason)
			}
		}
		if got := w.provider.requestCount(); got != messages {
			t.Errorf("got %d requests, want %d", got, messages)
		}
	})
}

// A message that expires while it waits for its permit was not sent, so it must not count toward a frequency cap.
func TestClaimFirst_SkippedPermitRefundsCap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const capped = "order: claim_first\nexpires_after: 2s\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n" +
			"caps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"
		w := newWorld(t, withPolicy("capped", capped))
		w.ledger.setFaults(func() error { time.Sleep(3 * time.Second); return nil }, nil)
		w.accept(newRequest("nudge", "slow"))
		time.Sleep(100 * time.Millisecond)
		if d := w.waitEnded(w.accept(newRequest("capped", "waits")).ID); d.State != notifier.StateExpired {
			t.Fatalf("got %s %s, want expired", d.State, d.Reason)
		}
		w.ledger.setFaults(nil, nil)
		w.wantSent("capped", "next")
	})
}
