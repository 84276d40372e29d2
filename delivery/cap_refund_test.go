package delivery_test

import (
	"context"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// heldRefunds blocks the first refund.
type heldRefunds struct {
	*caps.Memory
	held *callBlocker
}

func (c *heldRefunds) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	c.held.blockOnce()
	return c.Memory.Refund(ctx, unit, holder, of)
}

func TestCaps_RefundPrecedesTheRejection(t *testing.T) {
	t.Parallel()
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			store := &heldRefunds{Memory: caps.NewMemory(), held: newCallBlocker()}
			install := func(c *delivery.Config, policies map[string]string) {
				c.Caps = store
				policies["note"] = strings.Replace(policies["note"], "claim_first", string(order), 1)
			}
			const oneADay = "caps: [{name: daily, limit: 1, window: 24h, then: suppress}]\n"
			w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly+oneADay, install)
			w.server.Hold(mailserver.Rcpt).ReleaseWith("550 5.1.1 No such user")
			mistyped := w.accept(mailboxRequest("mistyped")).ID
			<-store.held.reached
			state := w.readFirstDeliveryView(mistyped).State
			close(store.held.let)
			if state.Finished() {
				t.Errorf("got the state %s while the cap still counted the email", state)
			}
			w.wantEnd(mistyped, "mistyped", notifier.StateRejected, 0)
			w.wantEnd(w.accept(mailboxRequest("corrected")).ID, "corrected", notifier.StateSent, 1)
		})
	}
}
