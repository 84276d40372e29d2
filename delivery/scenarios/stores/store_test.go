package stores

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// awaitDegraded waits until Ready and the gauge report exactly these parts as degraded.
func awaitDegraded(w *deliverytest.World, reg *prometheus.Registry, want ...string) {
	w.T.Helper()
	deliverytest.WaitUntil(w.T, fmt.Sprintf("Ready and the gauge report %q as degraded", want), func() bool {
		if !slices.Equal(w.ListDegraded(), want) {
			return false
		}
		for _, part := range want {
			if deliverytest.SumGauge(w.T, reg, "notifier_degraded", part) != 1 {
				return false
			}
		}
		return deliverytest.SumGauge(w.T, reg, "notifier_degraded") == float64(len(want))
	})
}

func TestStore_LostDataIsRebuiltFromTheLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedWaiter), s.InstallInto)
		awaitDegraded(w, s.Reg)
		w.WantSent("alert", "a")
		s.WithLock(func() { s.Filling = make(chan struct{}) })
		s.LoseData()
		awaitDegraded(w, s.Reg, "redis_data_lost", "caps_rebuilding")
		// A rebuild of the frequency caps counts leased deliveries as sent, because they may be in flight.
		deliverytest.WaitUntil(t, "the ledger has been read", func() bool { s.Mu.Lock(); defer s.Mu.Unlock(); return s.Held })
		// During the rebuild, types that wait for Redis are not sent.
		id := w.Accept(deliverytest.NewRequest("alert", "b")).ID
		deliverytest.WaitUntil(t, "it waits", func() bool { return w.ReadStored(id).Reason == notifier.ReasonRedisDown })
		s.WithLock(func() { close(s.Filling) })
		awaitDegraded(w, s.Reg, "redis_data_lost") // reported until the lost tombstones would have expired
		if d := w.WaitEnded(id); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want capped by the send before the data loss", d.State, d.Reason)
		}
	})
}

type heldStore struct {
	deliverytest.SharedClaims
	held *deliverytest.CallBlocker
}

func (h *heldStore) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	a, err := h.SharedClaims.Acquire(ctx, c, ttl)
	if h.held != nil {
		h.held.BlockOnce()
	}
	return a, err
}

// A rebuild of the frequency caps counts a leased delivery as sent. If its attempt made no call, the retry is still
// checked against the cap.
func TestStore_LeasedWhileTheCapsAreRebuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, claiming := deliverytest.NewSharedStore(), &heldStore{}
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedWaiter),
			s.InstallInto, func(c *delivery.Config, _ map[string]string) {
				claiming.SharedClaims, _ = c.Claims.(deliverytest.SharedClaims)
				c.Claims = claiming
			})
		awaitDegraded(w, s.Reg)
		w.WantSent("alert", "a")
		h := deliverytest.NewCallBlocker()
		claiming.held = h
		id := w.Accept(deliverytest.NewRequest("alert", "b")).ID
		<-h.Reached
		s.WithLock(func() { s.Filling = make(chan struct{}) })
		s.LoseData()
		deliverytest.WaitUntil(t, "the ledger has been read", func() bool { s.Mu.Lock(); defer s.Mu.Unlock(); return s.Held })
		close(h.Let)
		deliverytest.WaitUntil(t, "it waits", func() bool { return w.ReadStored(id).Reason == notifier.ReasonRedisDown })
		s.WithLock(func() { close(s.Filling) })
		if d := w.WaitEnded(id); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want capped by the send before the data loss", d.State, d.Reason)
		}
	})
}

func TestStore_EmptyAtStartup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		s.LoseData()
		w := deliverytest.NewWorld(t, s.InstallInto)
		awaitDegraded(w, s.Reg)
		s.WithLock(func() {
			if s.Fills != 1 || !s.HasData {
				t.Errorf("filled %d times, want once", s.Fills)
			}
		})
	})
}

func TestStore_CapsAreRebuiltAfterOutage(t *testing.T) {
	t.Parallel()
	for name, atStart := range map[string]bool{"unavailable while running": false, "unavailable at startup": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := deliverytest.NewSharedStore()
				s.Away = atStart
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert), s.InstallInto)
				s.WithLock(func() { s.Away = true })
				deliverytest.WaitUntil(t, "redis is degraded", func() bool { return slices.Contains(w.ListDegraded(), "redis") })
				w.WantSent("alert", "a") // uncounted
				s.WithLock(func() { s.Away = false })
				awaitDegraded(w, s.Reg)
				w.WantCapped("b")
			})
		})
	}
}

// A new, empty store is not reported as data loss, however long populating it takes.
func TestStore_NeverFilledIsNotLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		s.HasData, s.Refuse = false, 2
		w := deliverytest.NewWorld(t, s.InstallInto)
		deliverytest.WaitUntil(t, "it is filled", func() bool { return !slices.Contains(w.ListDegraded(), "caps_rebuilding") })
		awaitDegraded(w, s.Reg)
	})
}

// A node that starts after a data loss also reports it. It either reads the store's flag or
// finds an empty store with a non-empty ledger.
func TestStore_LaterNodesReportLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		w := deliverytest.NewWorld(t, s.InstallInto)
		s.LoseData()
		awaitDegraded(w, s.Reg, "redis_data_lost")
		s.Reg = prometheus.NewRegistry()
		awaitDegraded(deliverytest.NewWorld(t, s.InstallInto), s.Reg, "redis_data_lost")
		s.WithLock(func() { s.LostUntil = time.Time{} })
		s.Reg = prometheus.NewRegistry()
		awaitDegraded(deliverytest.NewWorld(t, s.InstallInto), s.Reg)
	})
}

func TestStore_LossWhileNoNodeRan(t *testing.T) {
	t.Parallel()
	for name, used := range map[string]bool{"a used ledger": true, "a new ledger": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := deliverytest.NewSharedStore()
				s.LoseData()
				m := &deliverytest.MarkedLedger{InUse: used}
				w := deliverytest.NewWorld(t, s.InstallInto, m.InstallInto)
				if !used {
					awaitDegraded(w, s.Reg)
					return
				}
				awaitDegraded(w, s.Reg, "redis_data_lost")
				s.WithLock(func() {
					if time.Until(s.LostUntil) <= 0 {
						t.Error("the data-loss flag was not set in the store")
					}
				})
			})
		})
	}
}

func TestStore_FailedRebuildIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert), s.InstallInto)
		w.WantSent("alert", "a")
		s.WithLock(func() { s.Away = true })
		s.LoseData()
		deliverytest.WaitUntil(t, "redis is degraded", func() bool { return slices.Contains(w.ListDegraded(), "redis") })
		s.WithLock(func() { s.Away = false })
		awaitDegraded(w, s.Reg, "redis_data_lost")
		w.WantCapped("b")
	})
}

func TestStore_Settings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		s.Faults = []string{"maxmemory-policy is allkeys-lru"}
		w := deliverytest.NewWorld(t, s.InstallInto)
		awaitDegraded(w, s.Reg, "redis_config")
		w.WantSent("nudge", "a")
		if got := w.Engine.Faults(); len(got) != 1 || got[0] != "redis_config: maxmemory-policy is allkeys-lru" {
			t.Errorf("got the faults %q, want one, prefixed with redis_config", got)
		}
		s.WithLock(func() { s.Faults = nil })
		awaitDegraded(w, s.Reg)
		if got := w.Engine.Faults(); len(got) != 0 {
			t.Errorf("got the faults %q for a correctly configured store", got)
		}
	})
}

// A store whose settings cannot be read, for example behind a proxy, is reported as degraded.
func TestStore_UnreadableSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		s.Mute = true
		w := deliverytest.NewWorld(t, s.InstallInto)
		awaitDegraded(w, s.Reg, "redis_config")
		s.WithLock(func() { s.Mute = false })
		awaitDegraded(w, s.Reg)
	})
}

// The ledger's settings are checked periodically, and a failed check keeps the last result.
func TestLedgerAudit_ReportsFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		var mu sync.Mutex
		found, failed := []string{"fsync: set it on"}, error(nil)
		set := func(f []string, err error) { mu.Lock(); defer mu.Unlock(); found, failed = f, err }
		w := deliverytest.NewWorld(t, s.InstallInto, func(c *delivery.Config, _ map[string]string) {
			c.LedgerAudit = func(context.Context) ([]string, error) { mu.Lock(); defer mu.Unlock(); return found, failed }
		})
		awaitDegraded(w, s.Reg, "ledger_config")
		if got := w.Engine.Faults(); len(got) != 1 || got[0] != "ledger_config: fsync: set it on" {
			t.Errorf("got the faults %q, want one, prefixed with ledger_config", got)
		}
		set(nil, deliverytest.ErrUnavailable)
		time.Sleep(5 * time.Minute)
		awaitDegraded(w, s.Reg, "ledger_config")
		set(nil, nil)
		awaitDegraded(w, s.Reg)
	})
}

// Another node's rebuild counts five leased deliveries before they check a cap of two. Exactly two are sent.
func TestStore_LeasedWhileAnotherNodeRebuilds(t *testing.T) {
	t.Parallel()
	for _, scope := range []string{"recipient", "tenant"} {
		synctest.Test(t, func(t *testing.T) {
			s, claiming := deliverytest.NewSharedStore(), &gatedStore{open: make(chan struct{})}
			var store delivery.Caps
			policy := "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\ndata: {n: {required: true}}\nredis_down: wait\n" +
				"caps: [{name: few, scope: " + scope + ", limit: 2, window: 1h}]\n"
			w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", policy), s.InstallInto, func(c *delivery.Config, _ map[string]string) {
				claiming.SharedClaims, _ = c.Claims.(deliverytest.SharedClaims)
				c.Claims, store = claiming, c.Caps
			})
			awaitDegraded(w, s.Reg)
			var ids []notifier.ID
			for i := range 5 {
				ids = append(ids, w.Accept(deliverytest.NewRequest("alert", strconv.Itoa(i))).ID)
			}
			synctest.Wait()
			filled := 0
			err := w.Ledger.Spent(t.Context(), time.Now().Add(-time.Hour), func(u ledger.Spent) error {
				filled++
				c := caps.Cap{Name: u.Cap.Name, Key: u.Cap.Key, Slot: u.Cap.Slot, Limit: u.Cap.Limit, Window: u.Cap.Window, Large: scope == "tenant"}
				return store.Fill(t.Context(), c, u.Unit, u.Holder.String(), u.SpentAt)
			})
			if err != nil || filled != len(ids) {
				t.Fatalf("the rebuild counted %d deliveries, %v; want all", filled, err)
			}
			close(claiming.open)
			sent := 0
			for _, id := range ids {
				if w.WaitEnded(id).State == notifier.StateSent {
					sent++
				}
			}
			if sent != 2 {
				t.Errorf("%s cap: %d deliveries were sent, want 2", scope, sent)
			}
		})
	}
}

// gatedStore grants no claim until open is closed.
type gatedStore struct {
	deliverytest.SharedClaims
	open chan struct{}
}

func (g *gatedStore) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	<-g.open
	return g.SharedClaims.Acquire(ctx, c, ttl)
}
