package stores

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/provider/rotation"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// watchedClaims counts the renewals of claims.
type watchedClaims struct {
	*claims.Memory
	renewals atomic.Int32
}

func (c *watchedClaims) Renew(ctx context.Context, of claims.Claim, ttl time.Duration) (bool, error) {
	defer c.renewals.Add(1)
	return c.Memory.Renew(ctx, of, ttl)
}

func TestLatePermit_DialogueOutlastsLease(t *testing.T) {
	t.Parallel()
	store := &watchedClaims{Memory: claims.NewMemory()}
	w := startMailWorld(t, newWatchedLedger(t), false, mailserver.Config{}, emailOnly+"lease: 3s\n", deliverytest.WithClaimStore(store))
	id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("ann"))
	deliverytest.WaitUntil(t, "the claim is renewed for a whole lease", func() bool { return store.renewals.Load() >= 3 })
	hold.Release()
	w.wantEnd(id, "ann", notifier.StateSent, 1)
	w.WantTimeline(id, "sent: sent@main")
}

func TestLatePermit_NoRenewalAfterPermit(t *testing.T) {
	t.Parallel()
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly+"lease: 3s\n")
	id, hold := w.sendUntil(mailserver.Dot, mailboxRequest("ann"))
	before := l.renewals.Load()
	time.Sleep(1300 * time.Millisecond) // a renewal would be due within a second
	hold.Release()
	w.wantEnd(id, "ann", notifier.StateSent, 1)
	if got := l.renewals.Load() - before; got > 0 {
		t.Errorf("got %d renewals after the permit, want none", got)
	}
}

// A rebuild omits an email that has no permit yet, so the email must be counted again before its permit.
func TestLatePermit_CapHoldsAfterRebuild(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"nothing", "second email", "cancellation"} {
		t.Run(event+" in mid-dialogue", func(t *testing.T) {
			t.Parallel()
			s := deliverytest.NewSharedStore()
			w := startMailWorld(t, newWatchedLedger(t), false, mailserver.Config{}, emailOnly+dailyCap, s.InstallInto)
			first, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("first"))
			s.LoseData()
			awaitDegraded(w.World, s.Reg, "redis_data_lost")
			deliverytest.WaitUntil(t, "the caps are rebuilt", func() bool {
				intact, _ := s.Intact(t.Context())
				return intact
			})
			switch event {
			case "second email":
				w.wantEnd(w.Accept(mailboxRequest("second")).ID, "second", notifier.StateSent, 1)
				hold.Release()
				w.wantEnd(first, "first", notifier.StateSuppressed, 0)
			case "cancellation":
				w.cancel(first)
				hold.Release()
				w.awaitClosedConnections()
				w.wantEnd(w.Accept(mailboxRequest("second")).ID, "second", notifier.StateSent, 1)
			default:
				hold.Release()
				w.wantEnd(first, "first", notifier.StateSent, 1)
				w.wantEnd(w.Accept(mailboxRequest("second")).ID, "second", notifier.StateSuppressed, 0)
			}
		})
	}
}

func TestLatePermit_PauseBeforeCallOpensNoConnection(t *testing.T) {
	t.Parallel()
	store := &deliverytest.HeldClaims{Memory: claims.NewMemory(), Held: deliverytest.NewCallBlocker()}
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly, deliverytest.WithClaimStore(store))
	id := w.Accept(mailboxRequest("ann")).ID
	<-store.Held.Reached
	w.Pause(notifier.Pause{Type: "note", Tenant: "default"})
	close(store.Held.Let)
	deliverytest.WaitUntil(t, "the email is requeued", func() bool { return w.ReadFirstDeliveryView(id).Reason == notifier.ReasonPaused })
	if got := w.server.Reached(mailserver.Connect); got > 0 {
		t.Errorf("the paused email opened %d connections", got)
	}
}

// If the wait for the ledger used up the call's timeout, a slow ledger would stop every email.
func TestLatePermit_PermitOutlastsTimeout(t *testing.T) {
	t.Parallel()
	const sendTimeout = 4 * time.Second
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{}, fmt.Sprintf("channels: [{channel: email, send_timeout: %s}]\n", sendTimeout))
	l.SetFaults(func() error { time.Sleep(sendTimeout); return nil }, nil)
	w.wantEnd(w.Accept(mailboxRequest("ann")).ID, "ann", notifier.StateSent, 1)
}

func TestLatePermit_ReplyDuringSlowPermit(t *testing.T) {
	t.Parallel()
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly)
	w.server.Hold(mailserver.Data).ReleaseWith("354 Send the text\r\n421 4.4.2 Timeout exceeded")
	l.duringNextPermit(func() { time.Sleep(200 * time.Millisecond) })
	id := w.Accept(mailboxRequest("ann")).ID
	w.wantEnd(id, "ann", notifier.StateSent, 1)
	w.WantTimeline(id, "sent: not_sent@main sent@main")
}

// The server wraps every sender, so that a reload can replace it.
func TestLatePermit_ReloadableSender(t *testing.T) {
	t.Parallel()
	reloadable := func(c *delivery.Config, _ map[string]string) {
		accounts := c.Accounts[notifier.ChannelEmail]
		accounts["main"] = delivery.Account{Channel: rotation.Wrap(accounts["main"].Channel)}
	}
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly, reloadable)
	id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("ann"))
	w.cancel(id)
	hold.Release()
	w.wantEnd(id, "ann", notifier.StateCancelled, 0)
}

// A redrive has its own unit of a recipient's cap, and the cancellation must refund each cap.
func TestLatePermit_CancelledRedriveRefundsEveryCap(t *testing.T) {
	t.Parallel()
	const twoCaps = "caps: [{name: daily, limit: 1, window: 24h}, {name: site, scope: tenant, limit: 1, window: 24h}]\n"
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		w := startMailWorld(t, l, sole, mailserver.Config{}, emailOnly+twoCaps)
		w.server.Hold(mailserver.Rcpt).ReleaseWith("550 5.7.1 Not welcome")
		first := w.Accept(mailboxRequest("first")).ID
		w.wantEnd(first, "first", notifier.StateRejected, 0)

		hold := w.server.Hold(mailserver.Rcpt)
		if _, _, err := w.Redrive(w.ReadFirstDeliveryView(first).ID); err != nil {
			t.Fatal(err)
		}
		deliverytest.WaitUntil(t, "the redrive reaches RCPT", hold.IsReached)
		w.cancel(first)
		w.wantEnd(w.Accept(mailboxRequest("replacement")).ID, "replacement", notifier.StateSent, 1)
		hold.Release()
	})
}
