package stores

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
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
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: slow}
		})
		ids := make([]notifier.ID, messages)
		for i := range ids {
			ids[i] = w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID
		}
		deliverytest.WaitUntil(t, "one batch has its permits", func() bool { return slow.ahead.Load() == batch })
		close(slow.connected)
		deliverytest.WaitUntil(t, "all are on the wire at once", func() bool { return slow.onWire.Load() == messages })
		close(slow.answered)
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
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
		w := deliverytest.NewWorld(t)
		w.Ledger.SetFaults(func() error { return deliverytest.ErrUnavailable }, nil)
		ids := make([]notifier.ID, messages)
		for i := range ids {
			ids[i] = w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID
		}
		time.Sleep(3 * time.Second)
		w.Ledger.SetFaults(nil, nil)
		time.Sleep(10 * time.Second)
		for _, id := range ids {
			if d := w.ReadStored(id); d.State != notifier.StateSent {
				t.Fatalf("%s is %s %s, want it sent", d.ID, d.State, d.Reason)
			}
		}
		if got := w.Provider.RequestCount(); got != messages {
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
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("capped", capped))
		w.Ledger.SetFaults(func() error { time.Sleep(3 * time.Second); return nil }, nil)
		w.Accept(deliverytest.NewRequest("nudge", "slow"))
		time.Sleep(100 * time.Millisecond)
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("capped", "waits")).ID); d.State != notifier.StateExpired {
			t.Fatalf("got %s %s, want expired", d.State, d.Reason)
		}
		w.Ledger.SetFaults(nil, nil)
		w.WantSent("capped", "next")
	})
}
