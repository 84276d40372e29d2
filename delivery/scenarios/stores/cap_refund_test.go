package stores

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// steppedRefunds blocks each refund until the test decides whether it has an effect.
type steppedRefunds struct {
	*caps.Memory
	started, finished atomic.Int32
	takesEffect       chan bool
}

func (c *steppedRefunds) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	c.started.Add(1)
	defer c.finished.Add(1)
	if !<-c.takesEffect {
		return nil
	}
	return c.Memory.Refund(ctx, unit, holder, of)
}

// rejectUnderCap has an email rejected under a cap of one, and returns when its first refund is blocked.
func rejectUnderCap(t *testing.T, order notifier.Order, at mailserver.Stage) (*mailWorld, *steppedRefunds, notifier.ID) {
	t.Helper()
	store := &steppedRefunds{Memory: caps.NewMemory(), takesEffect: make(chan bool)}
	install := func(c *delivery.Config, policies map[string]string) {
		c.Caps = store
		policies["note"] = strings.Replace(policies["note"], "claim_first", string(order), 1)
	}
	const oneADay = "caps: [{name: daily, limit: 1, window: 24h, then: suppress}]\n"
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly+oneADay, install)
	t.Cleanup(func() { close(store.takesEffect) })
	w.server.Hold(at).ReleaseWith("550 5.1.1 No such user")
	id := w.Accept(mailboxRequest("mistyped")).ID
	deliverytest.WaitUntil(t, "the refund starts", func() bool { return store.started.Load() == 1 })
	return w, store, id
}

func TestCaps_RefundOfARejection(t *testing.T) {
	t.Parallel()
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		for when, stage := range map[string]mailserver.Stage{"before the text": mailserver.Rcpt, "after the text": mailserver.Dot} {
			t.Run(string(order)+"/precedes a rejection "+when, func(t *testing.T) {
				t.Parallel()
				w, store, id := rejectUnderCap(t, order, stage)
				if state := w.ReadFirstDeliveryView(id).State; state.Finished() {
					t.Errorf("got the state %s while the cap still counted the email", state)
				}
				store.takesEffect <- true
				deliverytest.WaitUntil(t, "the email is rejected", func() bool { return w.ReadFirstDeliveryView(id).State == notifier.StateRejected })
				w.wantEnd(w.Accept(mailboxRequest("corrected")).ID, "corrected", notifier.StateSent, 1)
			})
		}
		t.Run(string(order)+"/outlasts a rebuild", func(t *testing.T) {
			t.Parallel()
			w, store, id := rejectUnderCap(t, order, mailserver.Rcpt)
			store.takesEffect <- false // as if a rebuild had counted the attempt again
			deliverytest.WaitUntil(t, "the refund is repeated", func() bool { return store.started.Load() == 2 })
			if state := w.ReadFirstDeliveryView(id).State; state != notifier.StateRejected {
				t.Errorf("got the state %s at the second refund, want rejected", state)
			}
			store.takesEffect <- true
			deliverytest.WaitUntil(t, "the refund ends", func() bool { return store.finished.Load() == 2 })
			w.wantEnd(w.Accept(mailboxRequest("corrected")).ID, "corrected", notifier.StateSent, 1)
		})
	}
}
