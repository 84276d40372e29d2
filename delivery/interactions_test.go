package delivery_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// This file contains regression tests for interactions between parts of the engine.

// withSharedLedger configures the engine for a shared ledger, so that claims expire with their leases.
func withSharedLedger(c *delivery.Config, _ map[string]string) { c.SoleOwner = false }

const cappedNudge = "order: claim_first\nchannels: [{channel: apns}]\nlease: 1s\ndata: {n: {required: true}}\n" +
	"retry: {initial: 10ms, factor: 1, max: 10ms}\ncaps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"

// countedCaps counts the Spend calls of each delivery.
type countedCaps struct {
	*caps.Memory
	mu     sync.Mutex
	spends map[string]int
}

func (s *countedCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	d, err := s.Memory.Spend(ctx, unit, holder, of)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spends[holder]++
	return d, err
}

func (s *countedCaps) spendCount(holder string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.spends[holder]
}

// stalledPermit blocks the first permit request until the test releases it.
type stalledPermit struct {
	*faultyLedger
	calls atomic.Int64
	hold  chan struct{}
}

func (s *stalledPermit) Permit(ctx context.Context, o ledger.Owner, p []ledger.Permit) ([]bool, error) {
	if s.calls.Add(1) == 1 {
		<-s.hold
	}
	return s.faultyLedger.Permit(ctx, o, p)
}

func TestCaps_AFencedOffAttemptKeepsItsSuccessorsUnit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		counted := &countedCaps{Memory: caps.NewMemory(), spends: map[string]int{}}
		stalled := &stalledPermit{hold: make(chan struct{})}
		w := newWorld(t, withPolicy("nudge", cappedNudge), withSharedLedger, func(c *delivery.Config, _ map[string]string) {
			c.Caps = counted
			stalled.faultyLedger = c.Ledger.Database().(*faultyLedger)
			c.Ledger = enginestore.NewHandle(stalled)
		})
		first := w.accept(newRequest("nudge", "a"))
		holder := w.readStored(first.ID).ID.String()
		waitUntil(t, "the second fence has spent the unit", func() bool { return counted.spendCount(holder) == 2 })
		close(stalled.hold)
		if d := w.waitEnded(first.ID); d.State != notifier.StateSent {
			t.Fatalf("got %s %s, want sent", d.State, d.Reason)
		}
		if d := w.waitEnded(w.accept(newRequest("nudge", "b")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s for a second message under a cap of one, want capped", d.State, d.Reason)
		}
	})
}

// hangingProvider is a provider whose calls hang before they reach the gate.
type hangingProvider struct{}

func (hangingProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	<-ctx.Done()
	return channels.TransportResult(ctx.Err(), c.Guard)
}
func (hangingProvider) Close() error { return nil }

func TestClaimFirst_FullPermitWindowUsesNoAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("nudge", "order: claim_first\nchannels: [{channel: apns, send_timeout: 2500ms}]\nlease: 1s\n"+
			"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 2}\n"),
			withSharedLedger, func(c *delivery.Config, _ map[string]string) {
				c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: hangingProvider{}, MaxInFlight: 400}
			})
		ids := make([]notifier.ID, 100)
		for i := range ids {
			ids[i] = w.accept(newRequest("nudge", numberedKey(i))).ID
		}
		// Keep the account at its limit on unused permits for longer than max_attempts lease periods.
		enough := time.After(4 * time.Second)
		tick := time.NewTicker(500 * time.Millisecond)
		defer tick.Stop()
		for waiting := true; waiting; {
			select {
			case <-tick.C:
			case <-enough:
				waiting = false
			}
			for _, id := range ids {
				if d := w.readStored(id); d.State == notifier.StateDead {
					t.Fatalf("got dead %s although the provider is only slow; attempts %+v", d.Reason, d.Attempts)
				}
			}
		}
	})
}

// heldAccept commits an Accept call but delays its return.
type heldAccept struct {
	*faultyLedger
	committed, hold chan struct{}
}

func (h *heldAccept) Accept(ctx context.Context, in []ledger.Intent) ([]ledger.Stored, error) {
	got, err := h.faultyLedger.Accept(ctx, in)
	select {
	case h.committed <- struct{}{}:
		<-h.hold
	default:
	}
	return got, err
}

func TestAccept_HighPriorityDoesNotWaitForOtherCommits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		held := &heldAccept{committed: make(chan struct{}), hold: make(chan struct{})}
		w := newWorld(t, withPolicy("code", defaultPolicies["nudge"]+"priority: high\n"), func(c *delivery.Config, _ map[string]string) {
			held.faultyLedger = c.Ledger.Database().(*faultyLedger)
			c.Ledger = enginestore.NewHandle(held)
		})
		// Delay Accept, so that this goroutine is already waiting on held.committed when the commit happens.
		time.AfterFunc(time.Millisecond, func() { _, _ = w.engine.Accept(t.Context(), newRequest("nudge", "slow")) })
		<-held.committed
		release := time.AfterFunc(time.Second, func() { close(held.hold) })
		d := w.waitEnded(w.accept(newRequest("code", "urgent")).ID)
		if !release.Stop() {
			t.Fatal("the high-priority notification waited for another commit")
		}
		close(held.hold)
		if d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
	})
}

func TestAccept_ClientDisconnectStrandsNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		held := &heldAccept{committed: make(chan struct{}), hold: make(chan struct{})}
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			held.faultyLedger = c.Ledger.Database().(*faultyLedger)
			c.Ledger = enginestore.NewHandle(held)
		})
		ctx, hangUp := context.WithCancel(t.Context())
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			_, _ = w.engine.Accept(ctx, newRequest("alert", "k")) // the client has gone, so the result is ignored
		}()
		<-held.committed
		hangUp()
		close(held.hold)
		<-answered
		got := w.accept(newRequest("alert", "k"))
		if !got.Replayed {
			t.Fatal("the committed request was not replayed")
		}
		d := w.waitEnded(got.ID)
		if want := (endSummary{notifier.StateSent, "", 1, 1}); w.summarizeEnd(d) != want || len(d.Attempts) != 1 {
			t.Errorf("got %+v in %d attempts, want %+v in one", w.summarizeEnd(d), len(d.Attempts), want)
		}
	})
}

// failingRenew is a ledger whose first Renew call fails.
type failingRenew struct {
	*faultyLedger
	calls atomic.Int64
}

func (r *failingRenew) Renew(ctx context.Context, o ledger.Owner, h []ledger.LeaseID) ([]bool, error) {
	if r.calls.Add(1) == 1 {
		return nil, errors.New("transient failure")
	}
	return r.faultyLedger.Renew(ctx, o, h)
}

func TestSendFirst_OneFailedRenewalStartsNoSecondCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withSharedLedger, withPolicy("alert", "order: send_first\nchannels: [{channel: apns, send_timeout: 12s}]\nexpires_after: 1h\n"+
			"lease: 1500ms\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Ledger = enginestore.NewHandle(&failingRenew{faultyLedger: c.Ledger.Database().(*faultyLedger)})
			})
		w.provider.answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
			select {
			case <-time.After(4 * time.Second):
			case <-ctx.Done():
			}
			return newResult(notifier.OutcomeSent, "")
		}
		d := w.waitEnded(w.accept(newRequest("alert", "k")).ID)
		if want := (endSummary{notifier.StateSent, "", 1, 1}); w.summarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.summarizeEnd(d), want)
		}
	})
}

// lossyReturn commits the first Return call but reports an error.
type lossyReturn struct {
	*faultyLedger
	lost atomic.Bool
}

func (l *lossyReturn) Return(ctx context.Context, o ledger.Owner, r []ledger.Return) ([]ledger.WriteResult, error) {
	got, err := l.faultyLedger.Return(ctx, o, r)
	if err == nil && !l.lost.Swap(true) {
		return nil, errors.New("response lost")
	}
	return got, err
}

func TestMetrics_FinalUnknownIsCountedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := newWorld(t, withPolicy("alert", "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\ndata: {n: {required: true}}\n"+
			"retry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 8, max_unknown: 1}\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Registerer = reg
				c.Ledger = enginestore.NewHandle(&lossyReturn{faultyLedger: c.Ledger.Database().(*faultyLedger)})
			})
		w.provider.answer = scriptResults(newResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost))
		w.waitEnded(w.accept(newRequest("alert", "k")).ID)
		w.stop()
		for name, want := range map[string]float64{"notifier_possible_repeats_total": 0, "notifier_finished_total": 1} {
			if got := sumCounter(t, reg, name); got != want {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		}
	})
}

func sumCounter(t *testing.T, reg *prometheus.Registry, name string) (sum float64) {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.GetMetric() {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

type addressRejecter struct{ *provider }

func (addressRejecter) CheckAddress(notifier.Address) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: "secret", Message: "the account has no such secret"}
}

func TestAccept_AccountRejectsAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: addressRejecter{shop.Channel.(*provider)}}
		})
		_, err := w.engine.Accept(t.Context(), newRequest("nudge", "k"))
		wantCode(t, err, notifier.CodeInvalid, "to.apns[0].secret")
	})
}

func TestRead_LedgerUnavailable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		id := w.accept(newRequest("alert", "a")).ID
		w.waitEnded(id)
		away, cancel := context.WithCancel(t.Context())
		cancel()
		var own *notifier.Error
		if _, err := w.engine.ByKey(away, "default", "a"); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("by key: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.engine.Notification(away, "default", id); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("by id: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.engine.Pauses(away); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("pauses: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.engine.ByKey(t.Context(), "default", "never"); !errors.As(err, &own) || own.Code != notifier.CodeNotFound {
			t.Errorf("a key that was never used: got %v, want %s", err, notifier.CodeNotFound)
		}
	})
}
