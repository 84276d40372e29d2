package delivery_test

import (
	"context"
	"sync"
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
)

// callBlocker blocks a store or channel call until the test releases it.
type callBlocker struct {
	once    sync.Once
	reached chan struct{}
	let     chan struct{}
}

func newCallBlocker() *callBlocker {
	return &callBlocker{reached: make(chan struct{}), let: make(chan struct{})}
}

func (h *callBlocker) blockOnce() {
	h.once.Do(func() {
		close(h.reached)
		<-h.let
	})
}

type heldClaims struct {
	*claims.Memory
	held *callBlocker
}

func (h *heldClaims) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	a, err := h.Memory.Acquire(ctx, c, ttl)
	h.held.blockOnce()
	return a, err
}

// heldChannel is a channel that blocks just before sending, like a slow connection.
type heldChannel struct {
	channels.Channel
	held *callBlocker
}

func (h *heldChannel) Send(ctx context.Context, c *channels.Call) channels.Result {
	h.held.blockOnce()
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
					h := newCallBlocker()
					counted := &countedCaps{Memory: caps.NewMemory(), spends: map[string]int{}}
					w := newWorld(t, withPolicy(typ, defaultPolicies[typ]+capped), func(c *delivery.Config, _ map[string]string) {
						c.Caps = counted
						if !atGate {
							c.Claims = &heldClaims{claims.NewMemory(), h}
							return
						}
						shop := c.Accounts[notifier.ChannelAPNs]["shop"]
						shop.Channel = &heldChannel{shop.Channel, h}
						c.Accounts[notifier.ChannelAPNs]["shop"] = shop
					})
					var permits atomic.Int64
					w.ledger.setFaults(func() error { permits.Add(1); return nil }, nil)
					id := w.accept(newRequest(typ, "k")).ID
					<-h.reached
					p := w.pause(notifier.Pause{Type: typ})
					close(h.let)
					w.waitPaused(id)
					if got := w.provider.requestCount(); got != 0 {
						t.Errorf("got %d requests after the pause, want none", got)
					}
					if n := permits.Load(); n > 0 && !atGate {
						t.Errorf("%d permits were requested after the pause, want none", n)
					}
					if d := w.readFirstDeliveryView(id); d.PossibleEffects != 0 || len(d.Attempts) > 0 && !atGate {
						t.Errorf("got %d possible effects and the attempts %+v, want none", d.PossibleEffects, d.Attempts)
					}
					w.resume(p.ID)
					if d := w.waitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
						t.Errorf("got %s %s with %d possible effects, want sent with 1", d.State, d.Reason, d.PossibleEffects)
					}
					// The frequency cap of one message is now reached, so the next delivery is denied.
					if d := w.waitEnded(w.accept(newRequest(typ, "next")).ID); d.Reason != notifier.ReasonCapped {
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
		h := newCallBlocker()
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			shop.Channel = &heldChannel{shop.Channel, h}
			c.Accounts[notifier.ChannelAPNs]["shop"] = shop
		})
		w.accept(newRequest("nudge", "k"))
		<-h.reached
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			w.stop()
		}()
		waitUntil(t, "it drains", func() bool { _, err := w.engine.Ready(t.Context()); return err != nil })
		if _, err := w.ledger.Pause(t.Context(), notifier.Pause{Type: "nudge", Cause: notifier.PauseOperator}); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Second)
		close(h.let)
		<-ended
		if n := w.provider.requestCount(); n != 0 {
			t.Errorf("got %d requests two seconds after the pause, want none", n)
		}
	})
}

// Paused deliveries do not count against frequency caps.
func TestPause_SpendsNoCap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		counted := &countedCaps{Memory: caps.NewMemory(), spends: map[string]int{}}
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"caps: [{name: one, per: [recipient], limit: 1, window: 1h}]\n"),
			func(c *delivery.Config, _ map[string]string) { c.Caps = counted })
		w.pause(notifier.Pause{Type: "alert"})
		id := w.accept(newRequest("alert", "k")).ID
		w.waitPaused(id)
		counted.mu.Lock()
		defer counted.mu.Unlock()
		if len(counted.spends) != 0 {
			t.Errorf("spent %v, want nothing", counted.spends)
		}
	})
}

// lateReturns is a ledger that blocks the first write that requeues a delivery as paused.
type lateReturns struct {
	*faultyLedger
	held *callBlocker
}

func (l *lateReturns) Return(ctx context.Context, o ledger.Owner, back []ledger.Return) ([]ledger.WriteResult, error) {
	if back[0].Reason == notifier.ReasonPaused {
		l.held.blockOnce()
	}
	return l.faultyLedger.Return(ctx, o, back)
}

// A delivery that is requeued as paused just after the pause ended is still sent.
func TestPause_RequeuedAfterResume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newCallBlocker()
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&lateReturns{c.Ledger.Database().(*faultyLedger), h})
		})
		p := w.pause(notifier.Pause{Type: "nudge"})
		id := w.accept(newRequest("nudge", "k")).ID
		<-h.reached
		w.resume(p.ID)
		swept, err := w.ledger.Sweep(t.Context(), 100, false) // has no effect, because the delivery is leased
		if err != nil || len(swept) != 0 {
			t.Fatalf("got %+v, %v; want nothing swept", swept, err)
		}
		close(h.let)
		w.waitPaused(id)
		if d := w.waitEnded(id); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
	})
}

// A node postpones a delivery after its pause has ended and the sweep has looked for it, and then dies.
func TestPause_PostponedByANodeThatDied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(t), t.Context()
		pause := w.pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		w.accept(newRequest("nudge", "k"))
		leased, err := w.ledger.Lease(ctx, notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}, 1, "dead")
		if err != nil || len(leased) != 1 {
			t.Fatalf("got %d leases, %v", len(leased), err)
		}
		if _, err := w.engine.Resume(pause.ID, "ann", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if _, err := w.ledger.Return(ctx, "dead", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour}}); err != nil {
			t.Fatal(err)
		}
		w.stop()
		w = openWorld(t, w.path)
		time.Sleep(10 * time.Second)
		if got := w.provider.requestCount(); got != 1 {
			t.Errorf("got %d requests after the restart, want 1", got)
		}
	})
}
