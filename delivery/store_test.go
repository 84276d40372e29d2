package delivery_test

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
)

// sharedStore is a fake Redis that can be unavailable, lose its data or be misconfigured.
type sharedStore struct {
	*claims.Memory

	mu     sync.Mutex
	caps   *caps.Memory
	away   bool
	intact bool
	faults []string
	// mute makes Audit fail while all other calls succeed.
	mute bool
	kept string
	// lost is when the data-loss flag expires.
	lost time.Time
	// filling, if set, blocks Filled until it is closed.
	filling chan struct{}
	// held is true once Filled is blocked. By then all frequency cap counts have been restored.
	held  bool
	fills int
	// refuse is the number of Filled calls that fail before one succeeds.
	refuse int
	reg    *prometheus.Registry
}

func newSharedStore() *sharedStore {
	return &sharedStore{Memory: claims.NewMemory(), caps: caps.NewMemory(), intact: true, reg: prometheus.NewRegistry()}
}

func (s *sharedStore) installInto(c *delivery.Config, _ map[string]string) {
	c.Claims, c.Caps, c.RedisMonitor, c.SoleOwner, c.Registerer = sharedClaims{s}, sharedCaps{s}, s, false, s.reg
}

func (s *sharedStore) withLock(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *sharedStore) loseData() {
	s.withLock(func() { s.caps, s.intact, s.lost = caps.NewMemory(), false, time.Time{} })
}

func (s *sharedStore) capsIfAvailable() (*caps.Memory, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.away {
		return nil, errAway
	}
	return s.caps, nil
}

func (s *sharedStore) Audit(context.Context) ([]string, error) {
	_, err := s.capsIfAvailable()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mute {
		err = errAway
	}
	return slices.Clone(s.faults), err
}

func (s *sharedStore) Intact(context.Context) (bool, error) {
	_, err := s.capsIfAvailable()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.intact, err
}

func (s *sharedStore) Filled(ctx context.Context) error {
	s.mu.Lock()
	hold := s.filling
	s.held = hold != nil
	s.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse > 0 {
		s.refuse--
		return errAway
	}
	s.intact, s.fills = true, s.fills+1
	return nil
}

func (s *sharedStore) Lost(_ context.Context, lasts time.Duration) (time.Duration, error) {
	if _, err := s.capsIfAvailable(); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if until := time.Now().Add(lasts); lasts > 0 && until.After(s.lost) {
		s.lost = until
	}
	return max(time.Until(s.lost), 0), nil
}

func (s *sharedStore) Mark(_ context.Context, was, is string) (string, error) {
	if _, err := s.capsIfAvailable(); err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if is != "" && (s.kept == "" || s.kept == was) {
		s.kept = is
	}
	return s.kept, nil
}

func (*sharedStore) Restarted(context.Context) (bool, error) { return false, nil }

func (*sharedStore) Refused() []string { return nil }

type sharedClaims struct{ *sharedStore }

func (c sharedClaims) Acquire(ctx context.Context, of claims.Claim, ttl time.Duration) (claims.Answer, error) {
	if _, err := c.capsIfAvailable(); err != nil {
		return claims.Answer{}, err
	}
	return c.Memory.Acquire(ctx, of, ttl)
}

type sharedCaps struct{ s *sharedStore }

func (c sharedCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	m, err := c.s.capsIfAvailable()
	if err != nil {
		return caps.Decision{}, err
	}
	return m.Spend(ctx, unit, holder, of)
}

func (c sharedCaps) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	m, err := c.s.capsIfAvailable()
	if err != nil {
		return err
	}
	return m.Refund(ctx, unit, holder, of)
}

func (c sharedCaps) Fill(ctx context.Context, of caps.Cap, unit, holder string, at time.Time) error {
	m, err := c.s.capsIfAvailable()
	if err != nil {
		return err
	}
	return m.Fill(ctx, of, unit, holder, at)
}

func (c sharedCaps) Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error) {
	m, err := c.s.capsIfAvailable()
	if err != nil {
		return nil, err
	}
	return m.Usage(ctx, of)
}

func (w *world) listDegraded() []string {
	w.t.Helper()
	parts, err := w.engine.Ready(w.t.Context())
	if err != nil {
		w.t.Fatalf("not ready: %v", err)
	}
	return parts
}

// awaitDegraded waits until Ready and the gauge report exactly these parts as degraded.
func (w *world) awaitDegraded(reg *prometheus.Registry, want ...string) {
	w.t.Helper()
	waitUntil(w.t, fmt.Sprintf("Ready and the gauge report %q as degraded", want), func() bool {
		if !slices.Equal(w.listDegraded(), want) {
			return false
		}
		for _, part := range want {
			if sumGauge(w.t, reg, "notifier_degraded", part) != 1 {
				return false
			}
		}
		return sumGauge(w.t, reg, "notifier_degraded") == float64(len(want))
	})
}

// wantCapped checks that a frequency cap stops the next notification.
func (w *world) wantCapped(key string) {
	w.t.Helper()
	if d := w.waitEnded(w.accept(newRequest("alert", key)).ID); d.Reason != notifier.ReasonCapped {
		w.t.Errorf("got %s %s, want capped by earlier sends", d.State, d.Reason)
	}
}

func (w *world) wantSent(typ, key string) {
	w.t.Helper()
	if d := w.waitEnded(w.accept(newRequest(typ, key)).ID); d.State != notifier.StateSent {
		w.t.Errorf("got %s %s, want sent", d.State, d.Reason)
	}
}

func TestStore_LostDataIsRebuiltFromTheLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		w := newWorld(t, withPolicy("alert", cappedWaiter), s.installInto)
		w.awaitDegraded(s.reg)
		w.wantSent("alert", "a")
		s.withLock(func() { s.filling = make(chan struct{}) })
		s.loseData()
		w.awaitDegraded(s.reg, "redis_data_lost", "caps_rebuilding")
		// A rebuild of the frequency caps counts leased deliveries as sent, because they may be in flight.
		waitUntil(t, "the ledger has been read", func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.held })
		// During the rebuild, types that wait for Redis are not sent.
		id := w.accept(newRequest("alert", "b")).ID
		waitUntil(t, "it waits", func() bool { return w.readStored(id).Reason == notifier.ReasonRedisDown })
		s.withLock(func() { close(s.filling) })
		w.awaitDegraded(s.reg, "redis_data_lost") // reported until the lost tombstones would have expired
		if d := w.waitEnded(id); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want capped by the send before the data loss", d.State, d.Reason)
		}
	})
}

type heldStore struct {
	sharedClaims
	held *callBlocker
}

func (h *heldStore) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	a, err := h.sharedClaims.Acquire(ctx, c, ttl)
	if h.held != nil {
		h.held.blockOnce()
	}
	return a, err
}

// A rebuild of the frequency caps counts a leased delivery as sent. If its attempt made no call, the retry is still
// checked against the cap.
func TestStore_LeasedWhileTheCapsAreRebuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, claiming := newSharedStore(), &heldStore{}
		w := newWorld(t, withPolicy("alert", cappedWaiter), s.installInto, func(c *delivery.Config, _ map[string]string) {
			claiming.sharedClaims, _ = c.Claims.(sharedClaims)
			c.Claims = claiming
		})
		w.awaitDegraded(s.reg)
		w.wantSent("alert", "a")
		h := newCallBlocker()
		claiming.held = h
		id := w.accept(newRequest("alert", "b")).ID
		<-h.reached
		s.withLock(func() { s.filling = make(chan struct{}) })
		s.loseData()
		waitUntil(t, "the ledger has been read", func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.held })
		close(h.let)
		waitUntil(t, "it waits", func() bool { return w.readStored(id).Reason == notifier.ReasonRedisDown })
		s.withLock(func() { close(s.filling) })
		if d := w.waitEnded(id); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want capped by the send before the data loss", d.State, d.Reason)
		}
	})
}

func TestStore_EmptyAtStartup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		s.loseData()
		w := newWorld(t, s.installInto)
		w.awaitDegraded(s.reg)
		s.withLock(func() {
			if s.fills != 1 || !s.intact {
				t.Errorf("filled %d times, want once", s.fills)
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
				s := newSharedStore()
				s.away = atStart
				w := newWorld(t, withPolicy("alert", cappedAlert), s.installInto)
				s.withLock(func() { s.away = true })
				waitUntil(t, "redis is degraded", func() bool { return slices.Contains(w.listDegraded(), "redis") })
				w.wantSent("alert", "a") // uncounted
				s.withLock(func() { s.away = false })
				w.awaitDegraded(s.reg)
				w.wantCapped("b")
			})
		})
	}
}

// A new, empty store is not reported as data loss, however long populating it takes.
func TestStore_NeverFilledIsNotLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		s.intact, s.refuse = false, 2
		w := newWorld(t, s.installInto)
		waitUntil(t, "it is filled", func() bool { return !slices.Contains(w.listDegraded(), "caps_rebuilding") })
		w.awaitDegraded(s.reg)
	})
}

// A node that starts after a data loss also reports it. It either reads the store's flag or
// finds an empty store with a non-empty ledger.
func TestStore_LaterNodesReportLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		w := newWorld(t, s.installInto)
		s.loseData()
		w.awaitDegraded(s.reg, "redis_data_lost")
		s.reg = prometheus.NewRegistry()
		newWorld(t, s.installInto).awaitDegraded(s.reg, "redis_data_lost")
		s.withLock(func() { s.lost = time.Time{} })
		s.reg = prometheus.NewRegistry()
		newWorld(t, s.installInto).awaitDegraded(s.reg)
	})
}

func TestStore_LossWhileNoNodeRan(t *testing.T) {
	t.Parallel()
	for name, used := range map[string]bool{"a used ledger": true, "a new ledger": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSharedStore()
				s.loseData()
				m := &markedLedger{used: used}
				w := newWorld(t, s.installInto, m.installInto)
				if !used {
					w.awaitDegraded(s.reg)
					return
				}
				w.awaitDegraded(s.reg, "redis_data_lost")
				s.withLock(func() {
					if time.Until(s.lost) <= 0 {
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
		s := newSharedStore()
		w := newWorld(t, withPolicy("alert", cappedAlert), s.installInto)
		w.wantSent("alert", "a")
		s.withLock(func() { s.away = true })
		s.loseData()
		waitUntil(t, "redis is degraded", func() bool { return slices.Contains(w.listDegraded(), "redis") })
		s.withLock(func() { s.away = false })
		w.awaitDegraded(s.reg, "redis_data_lost")
		w.wantCapped("b")
	})
}

func TestStore_Settings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		s.faults = []string{"maxmemory-policy is allkeys-lru"}
		w := newWorld(t, s.installInto)
		w.awaitDegraded(s.reg, "redis_config")
		w.wantSent("nudge", "a")
		if got := w.engine.Faults(); len(got) != 1 || got[0] != "redis_config: maxmemory-policy is allkeys-lru" {
			t.Errorf("got the faults %q, want one, prefixed with redis_config", got)
		}
		s.withLock(func() { s.faults = nil })
		w.awaitDegraded(s.reg)
		if got := w.engine.Faults(); len(got) != 0 {
			t.Errorf("got the faults %q for a correctly configured store", got)
		}
	})
}

// A store whose settings cannot be read, for example behind a proxy, is reported as degraded.
func TestStore_UnreadableSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		s.mute = true
		w := newWorld(t, s.installInto)
		w.awaitDegraded(s.reg, "redis_config")
		s.withLock(func() { s.mute = false })
		w.awaitDegraded(s.reg)
	})
}

// The ledger's settings are checked periodically, and a failed check keeps the last result.
func TestLedgerAudit_ReportsFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		var mu sync.Mutex
		found, failed := []string{"fsync: set it on"}, error(nil)
		set := func(f []string, err error) { mu.Lock(); defer mu.Unlock(); found, failed = f, err }
		w := newWorld(t, s.installInto, func(c *delivery.Config, _ map[string]string) {
			c.LedgerAudit = func(context.Context) ([]string, error) { mu.Lock(); defer mu.Unlock(); return found, failed }
		})
		w.awaitDegraded(s.reg, "ledger_config")
		if got := w.engine.Faults(); len(got) != 1 || got[0] != "ledger_config: fsync: set it on" {
			t.Errorf("got the faults %q, want one, prefixed with ledger_config", got)
		}
		set(nil, errAway)
		time.Sleep(5 * time.Minute)
		w.awaitDegraded(s.reg, "ledger_config")
		set(nil, nil)
		w.awaitDegraded(s.reg)
	})
}

// Another node's rebuild counts five leased deliveries before they check a cap of two. Exactly two are sent.
func TestStore_LeasedWhileAnotherNodeRebuilds(t *testing.T) {
	t.Parallel()
	for _, scope := range []string{"recipient", "tenant"} {
		synctest.Test(t, func(t *testing.T) {
			s, claiming := newSharedStore(), &gatedStore{open: make(chan struct{})}
			var store delivery.Caps
			policy := "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\ndata: {n: {required: true}}\nredis_down: wait\n" +
				"caps: [{name: few, scope: " + scope + ", limit: 2, window: 1h}]\n"
			w := newWorld(t, withPolicy("alert", policy), s.installInto, func(c *delivery.Config, _ map[string]string) {
				claiming.sharedClaims, _ = c.Claims.(sharedClaims)
				c.Claims, store = claiming, c.Caps
			})
			w.awaitDegraded(s.reg)
			var ids []notifier.ID
			for i := range 5 {
				ids = append(ids, w.accept(newRequest("alert", strconv.Itoa(i))).ID)
			}
			synctest.Wait()
			filled := 0
			err := w.ledger.Spent(t.Context(), time.Now().Add(-time.Hour), func(u ledger.Spent) error {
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
				if w.waitEnded(id).State == notifier.StateSent {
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
	sharedClaims
	open chan struct{}
}

func (g *gatedStore) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	<-g.open
	return g.sharedClaims.Acquire(ctx, c, ttl)
}
