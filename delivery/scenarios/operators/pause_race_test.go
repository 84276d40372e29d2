package operators

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// heldChannel is a channel that blocks just before sending, like a slow connection.
type heldChannel struct {
	channels.Channel
	held *deliverytest.CallBlocker
}

func (h *heldChannel) Send(ctx context.Context, c *channels.Call) channels.Result {
	h.held.BlockOnce()
	return h.Channel.Send(ctx, c)
}

// A pause that is created during an attempt stops the attempt at its next check: before the permit, before the call or
// before the first byte. The attempt then releases its claim and its frequency cap count.
func TestPause_DuringAttempt(t *testing.T) {
	t.Parallel()
	const capped = "caps: [{name: one, per: [recipient], limit: 1, window: 1h}]\n"
	for name, atGate := range map[string]bool{"after the claim": false, "at the gate": true} {
		for _, typ := range []string{"nudge", "alert"} {
			t.Run(typ+" "+name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					h := deliverytest.NewCallBlocker()
					counted := &deliverytest.CountedCaps{Memory: caps.NewMemory(), Spends: map[string]int{}}
					w := deliverytest.NewWorld(t, deliverytest.WithPolicy(typ, deliverytest.DefaultPolicies[typ]+capped),
						func(c *delivery.Config, _ map[string]string) {
							c.Caps = counted
							if !atGate {
								c.Claims = &deliverytest.HeldClaims{Memory: claims.NewMemory(), Held: h}
								return
							}
							shop := c.Accounts[notifier.ChannelAPNs]["shop"]
							shop.Channel = &heldChannel{shop.Channel, h}
							c.Accounts[notifier.ChannelAPNs]["shop"] = shop
						})
					var permits atomic.Int64
					w.Ledger.SetFaults(func() error { permits.Add(1); return nil }, nil)
					id := w.Accept(deliverytest.NewRequest(typ, "k")).ID
					<-h.Reached
					p := w.Pause(notifier.Pause{Type: typ})
					close(h.Let)
					w.WaitPaused(id)
					if got := w.Provider.RequestCount(); got != 0 {
						t.Errorf("got %d requests after the pause, want none", got)
					}
					if n := permits.Load(); n > 0 && !atGate {
						t.Errorf("%d permits were requested after the pause, want none", n)
					}
					if d := w.ReadFirstDeliveryView(id); d.PossibleEffects != 0 || len(d.Attempts) > 0 && !atGate {
						t.Errorf("got %d possible effects and the attempts %+v, want none", d.PossibleEffects, d.Attempts)
					}
					w.Resume(p.ID)
					if d := w.WaitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
						t.Errorf("got %s %s with %d possible effects, want sent with 1", d.State, d.Reason, d.PossibleEffects)
					}
					// The frequency cap of one message is now reached, so the next delivery is denied.
					if d := w.WaitEnded(w.Accept(deliverytest.NewRequest(typ, "next")).ID); d.Reason != notifier.ReasonCapped {
						t.Errorf("the next ended %s %s, want capped", d.State, d.Reason)
					}
				})
			})
		}
	}
}

// A draining node still obeys a pause created on another node.
func TestPause_ComesWhileTheNodeDrains(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := deliverytest.NewCallBlocker()
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			shop.Channel = &heldChannel{shop.Channel, h}
			c.Accounts[notifier.ChannelAPNs]["shop"] = shop
		})
		w.Accept(deliverytest.NewRequest("nudge", "k"))
		<-h.Reached
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			w.Stop()
		}()
		deliverytest.WaitUntil(t, "it drains", func() bool { _, err := w.Engine.Ready(t.Context()); return err != nil })
		if _, err := w.Ledger.Pause(t.Context(), notifier.Pause{Type: "nudge", Cause: notifier.PauseOperator}); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Second)
		close(h.Let)
		<-ended
		if n := w.Provider.RequestCount(); n != 0 {
			t.Errorf("got %d requests two seconds after the pause, want none", n)
		}
	})
}

// Paused deliveries do not count against frequency caps.
func TestPause_SpendsNoCap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		counted := &deliverytest.CountedCaps{Memory: caps.NewMemory(), Spends: map[string]int{}}
		w := deliverytest.NewWorld(t,
			deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"caps: [{name: one, per: [recipient], limit: 1, window: 1h}]\n"),
			func(c *delivery.Config, _ map[string]string) { c.Caps = counted })
		w.Pause(notifier.Pause{Type: "alert"})
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		w.WaitPaused(id)
		counted.Mu.Lock()
		defer counted.Mu.Unlock()
		if len(counted.Spends) != 0 {
			t.Errorf("spent %v, want nothing", counted.Spends)
		}
	})
}

// lateReturns is a ledger that blocks the first write that requeues a delivery as paused.
type lateReturns struct {
	*deliverytest.FaultyLedger
	held *deliverytest.CallBlocker
	// requeued is set once such a write has committed. Polling the delivery could miss that, because housekeeping may
	// release it at the same instant.
	requeued atomic.Bool
}

func (l *lateReturns) Return(ctx context.Context, o ledger.Owner, back []ledger.Return) ([]ledger.WriteResult, error) {
	if back[0].Reason == notifier.ReasonPaused {
		l.held.BlockOnce()
	}
	results, err := l.FaultyLedger.Return(ctx, o, back)
	if err == nil && results[0].Reason == notifier.ReasonPaused {
		l.requeued.Store(true)
	}
	return results, err
}

// A delivery that is requeued as paused just after the pause ended is still sent.
func TestPause_RequeuedAfterResume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := deliverytest.NewCallBlocker()
		late := &lateReturns{held: h}
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			late.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
			c.Ledger = enginestore.NewHandle(late)
		})
		p := w.Pause(notifier.Pause{Type: "nudge"})
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		<-h.Reached
		w.Resume(p.ID)
		swept, err := w.Ledger.Sweep(t.Context(), 100, false) // has no effect, because the delivery is leased
		if err != nil || len(swept) != 0 {
			t.Fatalf("got %+v, %v; want nothing swept", swept, err)
		}
		close(h.Let)
		deliverytest.WaitUntil(t, "the delivery is requeued as paused", late.requeued.Load)
		if d := w.WaitEnded(id); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
	})
}

// A node postpones a delivery after its pause has ended and the sweep has looked for it, and then dies.
func TestPause_PostponedByANodeThatDied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := deliverytest.NewWorld(t), t.Context()
		pause := w.Pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		w.Accept(deliverytest.NewRequest("nudge", "k"))
		leased, err := w.Ledger.Lease(ctx, notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}, 1, "dead")
		if err != nil || len(leased) != 1 {
			t.Fatalf("got %d leases, %v", len(leased), err)
		}
		if _, err := w.Engine.Resume(pause.ID, "ann", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if _, err := w.Ledger.Return(ctx, "dead", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour}}); err != nil {
			t.Fatal(err)
		}
		w.Stop()
		w = deliverytest.OpenWorld(t, w.Path)
		time.Sleep(10 * time.Second)
		if got := w.Provider.RequestCount(); got != 1 {
			t.Errorf("got %d requests after the restart, want 1", got)
		}
	})
}
