package delivery_test

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestStoreUnavailable_ProceedOrWait(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, typ, policy string
		proceeds          bool
	}{
		{"claim-first waits", "nudge", deliverytest.DefaultPolicies["nudge"], false},
		{"claim-first proceeds when its policy says so", "nudge", deliverytest.DaringNudge, true},
		{"send-first proceeds", "alert", deliverytest.CappedAlert, true},
		{"send-first waits when its policy says so", "alert", deliverytest.CappedWaiter, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := deliverytest.NewFlakyStore()
				s.Away.Store(true)
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy(c.typ, c.policy), s.InstallInto)
				id := w.Accept(deliverytest.NewRequest(c.typ, "a")).ID
				if !c.proceeds {
					deliverytest.WaitUntil(t, "it waits", func() bool { return w.ReadStored(id).Reason == notifier.ReasonRedisDown })
					if n := w.Provider.RequestCount(); n != 0 {
						t.Fatalf("got %d requests while the store is unavailable, want 0", n)
					}
					s.Away.Store(false)
				}
				d := w.WaitEnded(id)
				if diff := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, w.SummarizeEnd(d)); diff != "" {
					t.Errorf("(-want +got)\n%s", diff)
				}
				if n := len(d.Attempts); n != 1 {
					t.Errorf("got %d attempts, want 1: waiting uses none", n)
				}
			})
		})
	}
}

func TestStoreUnavailable_UncountedAttemptsMetric(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		s.Away.Store(true)
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert), s.InstallInto)
		w.WantSent("alert", "a")
		w.WantCapped("b") // by the node's own count
		if got := deliverytest.SumCounterByLabel(t, s.Reg, "notifier_caps_uncounted_total", "one"); got != 1 {
			t.Errorf("got %v uncounted attempts of the cap, want 1", got)
		}
	})
}

func TestTombstone_EndsDeliveryThatLedgerLost(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"alert", "nudge"} {
		for outcome, want := range map[notifier.Outcome]deliverytest.EndSummary{
			notifier.OutcomeSent:    {State: notifier.StateSent, Reason: "", Possible: 1, Requests: 0},
			notifier.OutcomeUnknown: {State: notifier.StateUnknown, Reason: notifier.ReasonWorkerLost, Possible: 1, Requests: 0},
		} {
			t.Run(typ+" "+outcome.String(), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := deliverytest.NewFlakyStore()
					gone := claims.Claim{Key: deliverytest.EffectKey("a"), Fence: 7, Owner: "of-before"}
					if err := s.Claims.WriteTombstone(t.Context(), gone, outcome.String(), time.Hour); err != nil {
						t.Fatal(err)
					}
					w := deliverytest.NewWorld(t, s.InstallInto)
					d := w.WaitEnded(w.Accept(deliverytest.NewRequest(typ, "a")).ID)
					if diff := cmp.Diff(want, w.SummarizeEnd(d)); diff != "" {
						t.Errorf("(-want +got)\n%s", diff)
					}
					if len(d.Attempts) != 1 || d.Attempts[0].Reason != notifier.ReasonLedgerRewound {
						t.Errorf("got the attempts %+v, want one that says why", d.Attempts)
					}
				})
			})
		}
	}
}

func TestClaim_NewerThanLedgerPostponesDelivery(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]claims.Claim{
		"a newer fence":               {Key: deliverytest.EffectKey("a"), Fence: 9, Owner: "of-before"},
		"the same fence, other owner": {Key: deliverytest.EffectKey("a"), Fence: 1, Owner: "of-before"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := deliverytest.NewFlakyStore()
				if _, err := s.Claims.Acquire(t.Context(), ahead, 1500*time.Millisecond); err != nil {
					t.Fatal(err)
				}
				w := deliverytest.NewWorld(t, s.InstallInto)
				began := time.Now()
				id := w.Accept(deliverytest.NewRequest("nudge", "a")).ID
				d := w.WaitEnded(id)
				if diff := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, w.SummarizeEnd(d)); diff != "" {
					t.Errorf("(-want +got)\n%s", diff)
				}
				if waited := time.Since(began); waited < time.Second {
					t.Errorf("it was sent after %s, while the claim was held", waited)
				}
			})
		})
	}
}

func TestShared_TwoEnginesSendEachDeliveryOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		first := deliverytest.NewWorld(t, s.InstallInto)
		engines := []*deliverytest.Engine{first.Engine, startSecondEngine(t, first, s)}
		const n = 60
		ids := make([]notifier.ID, n)
		var mu sync.Mutex
		var all sync.WaitGroup
		for i := range n {
			typ := []string{"alert", "nudge"}[i%2]
			for _, e := range engines {
				all.Go(func() {
					got, err := e.Accept(t.Context(), deliverytest.NewRequest(typ, deliverytest.NumberedKey(i)))
					if err != nil {
						t.Error(err)
					}
					mu.Lock()
					defer mu.Unlock()
					if !ids[i].IsZero() && ids[i] != got.ID {
						t.Errorf("one key has the ids %v and %v", ids[i], got.ID)
					}
					ids[i] = got.ID
				})
			}
			all.Wait()
		}
		for i, id := range ids {
			if d := first.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("notification %d: got %s %s, want sent", i, d.State, d.Reason)
			}
		}
		if got := first.Provider.RequestCount(); got != n {
			t.Errorf("got %d requests, want %d", got, n)
		}
	})
}

// startSecondEngine starts another engine that shares the world's ledger, store and provider. It stops
// before the world does.
func startSecondEngine(t *testing.T, w *deliverytest.World, s *deliverytest.FlakyStore) *deliverytest.Engine {
	t.Helper()
	bodies := map[string]string{}
	maps.Copy(bodies, deliverytest.DefaultPolicies)
	cfg := delivery.Config{
		Ledger: enginestore.NewHandle(w.Ledger), Claims: &s.Claims, Caps: &s.Caps, Drain: 5 * time.Second,
		Kinds:    map[notifier.Channel]channels.Kind{notifier.ChannelAPNs: deliverytest.FakeKind{Name: notifier.ChannelAPNs}},
		Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelAPNs: {"shop": {Channel: w.Provider}}},
	}
	cfg.Policies, cfg.Templates = deliverytest.LoadPoliciesAndTemplates(t, bodies)
	e, err := deliverytest.NewEngine(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- e.Run(ctx) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	stopFirst := w.Stop
	w.Stop = func() { stop(); stopFirst() }
	t.Cleanup(stop)
	deliverytest.WaitUntil(t, "ready", func() bool { _, err := e.Ready(ctx); return err == nil })
	return e
}

// The retry must come while the tombstone still exists.
func TestTombstone_SurvivesAFailedLeaseCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		gone := claims.Claim{Key: deliverytest.EffectKey("a"), Fence: 7, Owner: "earlier"}
		if err := s.Claims.WriteTombstone(t.Context(), gone, notifier.OutcomeSent.String(), time.Minute); err != nil {
			t.Fatal(err)
		}
		w := deliverytest.NewWorld(t, s.InstallInto, func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&deliverytest.FailingRenew{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "a")).ID)
		if got, want := w.SummarizeEnd(d), (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 0}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
