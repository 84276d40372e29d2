package stores

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// lapsingChannel loses the leases of its first calls while they connect, as a suspended node does.
type lapsingChannel struct {
	*deliverytest.World
	lapsesLeft atomic.Int32
}

func (c *lapsingChannel) Send(ctx context.Context, call *channels.Call) channels.Result {
	if c.lapsesLeft.Add(-1) < 0 {
		return c.Provider.Send(ctx, call)
	}
	if _, err := c.Ledger.Sweep(ctx, 1, true); err != nil {
		c.T.Error(err)
	}
	return deliverytest.Unreachable.Result
}

func (c *lapsingChannel) Close() error { return nil }

func newLapsingWorld(t *testing.T, lapses int32, limits string) *deliverytest.World {
	policy := "order: send_first\nchannels: [email]\nexpires_after: 1h\nretry: {initial: 50ms, max: 100ms" + limits + "}\ndata: {n: {required: true}}\n"
	var channel lapsingChannel
	channel.lapsesLeft.Store(lapses)
	channel.World = deliverytest.NewWorld(t, deliverytest.WithPolicy("note", policy), func(c *delivery.Config, _ map[string]string) {
		c.Kinds[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}
		c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"main": {Channel: &channel}}
	})
	return channel.World
}

func TestSendFirst_OutlastsRepeatedLapses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newLapsingWorld(t, 9, "")
		got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NoteRequest("k")).ID))
		if got.State != notifier.StateSent || got.Requests != 1 {
			t.Errorf("got %+v, want the email to be sent once", got)
		}
	})
}

// send_first records nothing between its lease and its request, so every expired lease counts toward max_unknown. Three
// end an email that was never transmitted. It must then be listed as possibly lost, and a redrive must send it.
func TestSendFirst_LapsesBeforeTransmissionUseUpUnknowns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newLapsingWorld(t, 3, ", max_unknown: 3")
		id := w.Accept(deliverytest.NoteRequest("k")).ID
		d := w.WaitEnded(id)
		if d.Reason != notifier.ReasonUnknownsUsed || w.Provider.RequestCount() != 0 {
			t.Fatalf("got %+v, want unknowns_used without a request", w.SummarizeEnd(d))
		}
		if !reach.PossiblyLost(&d) {
			t.Error("the email is not listed as possibly lost")
		}
		if _, _, err := w.Redrive(d.ID); err != nil {
			t.Fatal(err)
		}
		w.WaitDeliveries(id)
		if got := w.Provider.RequestCount(); got != 1 {
			t.Errorf("got %d requests after the redrive, want 1", got)
		}
	})
}
