package stores

import (
	"context"
	"errors"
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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// This file contains regression tests for interactions between parts of the engine.

const cappedNudge = "order: claim_first\nchannels: [{channel: apns}]\nlease: 1s\ndata: {n: {required: true}}\n" +
	"retry: {initial: 10ms, factor: 1, max: 10ms}\ncaps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"

// stalledPermit blocks the first permit request until the test releases it.
type stalledPermit struct {
	*deliverytest.FaultyLedger
	calls atomic.Int64
	hold  chan struct{}
}

func (s *stalledPermit) Permit(ctx context.Context, o ledger.Owner, p []ledger.Permit) ([]bool, error) {
	if s.calls.Add(1) == 1 {
		<-s.hold
	}
	return s.FaultyLedger.Permit(ctx, o, p)
}

func TestCaps_AFencedOffAttemptKeepsItsSuccessorsUnit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		counted := &deliverytest.CountedCaps{Memory: caps.NewMemory(), Spends: map[string]int{}}
		stalled := &stalledPermit{hold: make(chan struct{})}
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", cappedNudge),
			deliverytest.WithSharedLedger, func(c *delivery.Config, _ map[string]string) {
				c.Caps = counted
				stalled.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
				c.Ledger = enginestore.NewHandle(stalled)
			})
		first := w.Accept(deliverytest.NewRequest("nudge", "a"))
		holder := w.ReadStored(first.ID).ID.String()
		deliverytest.WaitUntil(t, "the second fence has spent the unit", func() bool { return counted.SpendCount(holder) == 2 })
		close(stalled.hold)
		if d := w.WaitEnded(first.ID); d.State != notifier.StateSent {
			t.Fatalf("got %s %s, want sent", d.State, d.Reason)
		}
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "b")).ID); d.Reason != notifier.ReasonCapped {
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
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", "order: claim_first\nchannels: [{channel: apns, send_timeout: 2500ms}]\nlease: 1s\n"+
			"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 2}\n"),
			deliverytest.WithSharedLedger, func(c *delivery.Config, _ map[string]string) {
				c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: hangingProvider{}, MaxInFlight: 400}
			})
		ids := make([]notifier.ID, 100)
		for i := range ids {
			ids[i] = w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID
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
				if d := w.ReadStored(id); d.State == notifier.StateDead {
					t.Fatalf("got dead %s although the provider is only slow; attempts %+v", d.Reason, d.Attempts)
				}
			}
		}
	})
}

// heldAccept commits an Accept call but delays its return.
type heldAccept struct {
	*deliverytest.FaultyLedger
	committed, hold chan struct{}
}

func (h *heldAccept) Accept(ctx context.Context, in []ledger.Intent) ([]ledger.Stored, error) {
	got, err := h.FaultyLedger.Accept(ctx, in)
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
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("code", deliverytest.DefaultPolicies["nudge"]+"priority: high\n"),
			func(c *delivery.Config, _ map[string]string) {
				held.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
				c.Ledger = enginestore.NewHandle(held)
			})
		// Delay Accept, so that this goroutine is already waiting on held.committed when the commit happens.
		time.AfterFunc(time.Millisecond, func() { _, _ = w.Engine.Accept(t.Context(), deliverytest.NewRequest("nudge", "slow")) })
		<-held.committed
		release := time.AfterFunc(time.Second, func() { close(held.hold) })
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("code", "urgent")).ID)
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
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			held.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
			c.Ledger = enginestore.NewHandle(held)
		})
		ctx, hangUp := context.WithCancel(t.Context())
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			_, _ = w.Engine.Accept(ctx, deliverytest.NewRequest("alert", "k")) // the client has gone, so the result is ignored
		}()
		<-held.committed
		hangUp()
		close(held.hold)
		<-answered
		got := w.Accept(deliverytest.NewRequest("alert", "k"))
		if !got.Replayed {
			t.Fatal("the committed request was not replayed")
		}
		d := w.WaitEnded(got.ID)
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); w.SummarizeEnd(d) != want || len(d.Attempts) != 1 {
			t.Errorf("got %+v in %d attempts, want %+v in one", w.SummarizeEnd(d), len(d.Attempts), want)
		}
	})
}

func TestSendFirst_OneFailedRenewalStartsNoSecondCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger,
			deliverytest.WithPolicy("alert", "order: send_first\nchannels: [{channel: apns, send_timeout: 12s}]\nexpires_after: 1h\n"+
				"lease: 1500ms\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Ledger = enginestore.NewHandle(&deliverytest.FailingRenew{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
			})
		w.Provider.Answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
			select {
			case <-time.After(4 * time.Second):
			case <-ctx.Done():
			}
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); w.SummarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.SummarizeEnd(d), want)
		}
	})
}

// lossyReturn commits the first Return call but reports an error.
type lossyReturn struct {
	*deliverytest.FaultyLedger
	lost atomic.Bool
}

func (l *lossyReturn) Return(ctx context.Context, o ledger.Owner, r []ledger.Return) ([]ledger.WriteResult, error) {
	got, err := l.FaultyLedger.Return(ctx, o, r)
	if err == nil && !l.lost.Swap(true) {
		return nil, errors.New("response lost")
	}
	return got, err
}

func TestMetrics_FinalUnknownIsCountedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t,
			deliverytest.WithPolicy("alert", "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\ndata: {n: {required: true}}\n"+
				"retry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 8, max_unknown: 1}\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Registerer = reg
				c.Ledger = enginestore.NewHandle(&lossyReturn{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
			})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost))
		w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
		w.Stop()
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

type addressRejecter struct{ *deliverytest.Provider }

func (addressRejecter) CheckAddress(notifier.Address) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: "secret", Message: "the account has no such secret"}
}

func TestAccept_AccountRejectsAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: addressRejecter{shop.Channel.(*deliverytest.Provider)}}
		})
		_, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("nudge", "k"))
		deliverytest.WantCode(t, err, notifier.CodeInvalid, "to.apns[0].secret")
	})
}

func TestRead_LedgerUnavailable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		id := w.Accept(deliverytest.NewRequest("alert", "a")).ID
		w.WaitEnded(id)
		away, cancel := context.WithCancel(t.Context())
		cancel()
		var own *notifier.Error
		if _, err := w.Engine.ByKey(away, "default", "a"); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("by key: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.Engine.Notification(away, "default", id); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("by id: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.Engine.Pauses(away); !errors.As(err, &own) || own.Code != notifier.CodeLedgerUnavailable {
			t.Errorf("pauses: got %v, want %s", err, notifier.CodeLedgerUnavailable)
		}
		if _, err := w.Engine.ByKey(t.Context(), "default", "never"); !errors.As(err, &own) || own.Code != notifier.CodeNotFound {
			t.Errorf("a key that was never used: got %v, want %s", err, notifier.CodeNotFound)
		}
	})
}
