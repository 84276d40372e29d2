package delivery_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

func newResult(o notifier.Outcome, r notifier.Reason) channels.Result {
	return channels.Result{Outcome: o, Reason: r}
}

// transientRejection is a provider rejection that send_first retries.
var transientRejection = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true, ProviderStatus: "404"}

// scriptResults returns the nth result for a message's nth call, and success after the last.
func scriptResults(results ...channels.Result) func(context.Context, int, *channels.Call) channels.Result {
	return func(_ context.Context, n int, _ *channels.Call) channels.Result {
		if n <= len(results) {
			return results[n-1]
		}
		return newResult(notifier.OutcomeSent, "")
	}
}

func TestOrders_EachOutcome(t *testing.T) {
	t.Parallel()
	lost := newResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
	busy := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: 20 * time.Millisecond}
	away := newResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
	for _, tc := range []struct {
		name, typ string
		answers   []channels.Result
		want      endSummary
	}{
		{"sent, claim first", "nudge", nil, endSummary{notifier.StateSent, "", 1, 1}},
		{"sent, send first", "alert", nil, endSummary{notifier.StateSent, "", 1, 1}},
		{"rejected, claim first", "nudge", []channels.Result{newResult(notifier.OutcomeRejected, notifier.ReasonRefused)},
			endSummary{notifier.StateRejected, notifier.ReasonRefused, 0, 1}},
		{"transient rejection, claim first: no retry", "nudge", []channels.Result{transientRejection},
			endSummary{notifier.StateRejected, notifier.ReasonRefused, 0, 1}},
		{"transient rejection, send first: retried, no possible effect", "alert", []channels.Result{transientRejection, transientRejection}, endSummary{notifier.StateSent, "", 1, 3}},
		{"transient and then final rejection, send first", "alert", []channels.Result{transientRejection, newResult(notifier.OutcomeRejected, notifier.ReasonRefused)},
			endSummary{notifier.StateRejected, notifier.ReasonRefused, 0, 2}},
		{"only transient rejections, send first: until max_attempts", "alert", []channels.Result{transientRejection, transientRejection, transientRejection, transientRejection, transientRejection, transientRejection, transientRejection, transientRejection, transientRejection},
			endSummary{notifier.StateDead, notifier.ReasonAttemptsUsed, 0, 8}},
		{"reply lost, then transient rejection, send first", "alert", []channels.Result{lost, transientRejection}, endSummary{notifier.StateSent, "", 2, 3}},
		{"dead address, send first", "alert", []channels.Result{newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)},
			endSummary{notifier.StateRejected, notifier.ReasonInvalidAddress, 0, 1}},
		{"reply lost, claim first: no retry", "nudge", []channels.Result{lost},
			endSummary{notifier.StateUnknown, notifier.ReasonReplyLost, 1, 1}},
		{"reply lost, send first: retried", "alert", []channels.Result{lost}, endSummary{notifier.StateSent, "", 2, 2}},
		{"every reply lost, send first: until max_unknown", "alert", []channels.Result{lost, lost, lost, lost},
			endSummary{notifier.StateUnknown, notifier.ReasonUnknownsUsed, 3, 3}},
		{"throttled, claim first", "nudge", []channels.Result{busy, busy}, endSummary{notifier.StateSent, "", 1, 3}},
		{"throttled, send first: uses no attempt", "alert", []channels.Result{busy, busy, busy, busy, busy, busy, busy, busy, busy},
			endSummary{notifier.StateSent, "", 1, 10}},
		{"never connected, send first: uses no attempt", "alert", []channels.Result{away, away, away, away, away, away, away, away, away},
			endSummary{notifier.StateSent, "", 1, 10}},
		{"token renewed: retried immediately", "nudge", []channels.Result{{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, Again: true}},
			endSummary{notifier.StateSent, "", 1, 2}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.provider.answer = scriptResults(tc.answers...)
				got := w.summarizeEnd(w.waitEnded(w.accept(newRequest(tc.typ, "k")).ID))
				if d := cmp.Diff(tc.want, got); d != "" {
					t.Errorf("ending (-want +got):\n%s", d)
				}
			})
		})
	}
}

// If the circuit breaker opened, the message would expire before the provider was next tested.
func TestSendFirst_TransientRejectionKeepsBreakerClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withBreaker(1, 1))
		w.provider.answer = scriptResults(transientRejection, transientRejection)
		got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("alert", "k")).ID))
		if want := (endSummary{notifier.StateSent, "", 1, 3}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestSendFirst_UnknownStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"unknown: stop\n"))
		w.provider.answer = scriptResults(newResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
		got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("alert", "k")).ID))
		if want := (endSummary{notifier.StateUnknown, notifier.ReasonTimeOut, 1, 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestOrders_EveryAttemptHasTheSameIDsAndANewFence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.provider.answer = scriptResults(newResult(notifier.OutcomeUnknown, ""), newResult(notifier.OutcomeUnknown, ""))
		w.waitEnded(w.accept(newRequest("alert", "k")).ID)
		first := w.provider.log[0]
		for i, e := range w.provider.log {
			if e.key != first.key || e.delivery != first.delivery {
				t.Errorf("attempt %d carries %v, the first %v", i+1, e, first)
			}
			if i > 0 && e.fence <= w.provider.log[i-1].fence {
				t.Errorf("attempt %d has fence %d after %d", i+1, e.fence, w.provider.log[i-1].fence)
			}
		}
	})
}

func TestClaimFirst_UnconfirmedPermitIsNotUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		// The first two permits are committed, but their responses are lost.
		lost := 2
		w.ledger.setFaults(func() error {
			if lost == 0 {
				return nil
			}
			lost--
			return errors.New("connection lost after the commit")
		}, nil)
		d := w.waitEnded(w.accept(newRequest("nudge", "k")).ID)
		if want := (endSummary{notifier.StateSent, "", 1, 1}); w.summarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.summarizeEnd(d), want)
		}
		if got := w.provider.log[0].fence; got != 3 {
			t.Errorf("got the call under fence %d, want 3: the first two permits are never used", got)
		}
	})
}

func TestSendFirst_TombstonePreventsDuplicate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"tombstone: 1h\n"))
		failing := true
		w.ledger.setFaults(nil, func() error {
			if failing {
				failing = false
				return errors.New("disk full")
			}
			return nil
		})
		d := w.waitEnded(w.accept(newRequest("alert", "k")).ID)
		if want := (endSummary{notifier.StateSent, "", 1, 1}); w.summarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v: an outcome that could not be written is written later", w.summarizeEnd(d), want)
		}
	})
}

func TestDispatch_NothingIsLeasedWhileAnOutcomeCannotBeWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		full, mended := errors.New("disk full"), make(chan struct{})
		w.ledger.setFaults(nil, func() error {
			select {
			case <-mended:
				return nil
			default:
				return full
			}
		})
		first := w.accept(newRequest("nudge", "k-1"))
		<-w.provider.seen
		waitUntil(t, "the failed write", func() bool { return w.engine.Unwritten() > 0 })
		second := w.accept(newRequest("nudge", "k-2"))
		if d := w.readStored(second.ID); d.State != notifier.StatePending || len(d.Attempts) > 0 {
			t.Errorf("got %s with %d attempts while outcomes cannot be written, want pending without", d.State, len(d.Attempts))
		}
		close(mended)
		for _, id := range []notifier.ID{first.ID, second.ID} {
			if d := w.waitEnded(id); d.State != notifier.StateSent {
				t.Errorf("got %s once the ledger writes again, want sent", d.State)
			}
		}
	})
}

func TestCall_ALongCallRenewsItsLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", "order: send_first\nchannels: [{channel: apns, send_timeout: 20s}]\nexpires_after: 1h\nlease: 900ms\ndata: {n: {}}\n"))
		w.provider.answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
			select {
			case <-time.After(3 * time.Second): // more than three leases
				return newResult(notifier.OutcomeSent, "")
			case <-ctx.Done():
				return newResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)
			}
		}
		d := w.waitEnded(w.accept(newRequest("alert", "k")).ID)
		if want := (endSummary{notifier.StateSent, "", 1, 1}); w.summarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.summarizeEnd(d), want)
		}
		if len(d.Attempts) != 1 || d.Attempts[0].Fence != 1 {
			t.Errorf("got the attempts %+v, want one under fence 1", d.Attempts)
		}
	})
}

func TestCaps(t *testing.T) {
	t.Parallel()
	capped := func(then string) option {
		return withPolicy("alert", defaultPolicies["alert"]+
			"caps: [{name: few, per: [recipient], limit: 2, window: 1h, then: "+then+"}]\n")
	}
	t.Run("suppress", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, capped("suppress"))
			want := []notifier.State{notifier.StateSent, notifier.StateSent, notifier.StateSuppressed}
			for i, s := range want {
				if d := w.waitEnded(w.accept(newRequest("alert", numberedKey(i))).ID); d.State != s {
					t.Errorf("notification %d: got %s %s, want %s", i, d.State, d.Reason, s)
				}
			}
			if got := w.provider.requestCount(); got != 2 {
				t.Errorf("got %d requests, want 2", got)
			}
		})
	})
	t.Run("defer", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, capped("defer"))
			for i := range 2 {
				w.waitEnded(w.accept(newRequest("alert", numberedKey(i))).ID)
			}
			id := w.accept(newRequest("alert", numberedKey(2))).ID
			waitUntil(t, "deferred", func() bool { return w.readStored(id).Reason == notifier.ReasonCap })
			if d := w.readStored(id); d.NextAttemptAt == nil || time.Until(*d.NextAttemptAt) < 50*time.Minute {
				t.Errorf("got the next attempt at %v, want it after the cap window", d.NextAttemptAt)
			}
		})
	})
	t.Run("an unknown outcome spends a unit and throttling does not", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, capped("suppress"))
			w.provider.answer = scriptResults(
				channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: time.Millisecond},
				newResult(notifier.OutcomeUnknown, ""), newResult(notifier.OutcomeUnknown, ""))
			d := w.waitEnded(w.accept(newRequest("alert", "k")).ID)
			if want := (endSummary{notifier.StateUnknown, notifier.ReasonUnknownsUsed, 2, 3}); w.summarizeEnd(d) != want {
				t.Errorf("got %+v, want %+v", w.summarizeEnd(d), want)
			}
		})
	})
	t.Run("a transient rejection refunds its unit", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, capped("suppress"))
			w.provider.answer = scriptResults(transientRejection, transientRejection, transientRejection)
			d := w.waitEnded(w.accept(newRequest("alert", "k")).ID)
			if want := (endSummary{notifier.StateSent, "", 1, 4}); w.summarizeEnd(d) != want {
				t.Errorf("got %+v, want %+v", w.summarizeEnd(d), want)
			}
			for i, want := range []notifier.State{notifier.StateSent, notifier.StateSuppressed} {
				if d := w.waitEnded(w.accept(newRequest("alert", numberedKey(i))).ID); d.State != want {
					t.Errorf("notification %d after it: got %s %s, want %s", i+1, d.State, d.Reason, want)
				}
			}
		})
	})
	t.Run("rebuilt from the ledger at startup", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, capped("suppress"))
			for i := range 2 {
				w.waitEnded(w.accept(newRequest("alert", numberedKey(i))).ID)
			}
			w.stop()
			w = openWorld(t, w.path, capped("suppress"))
			if d := w.waitEnded(w.accept(newRequest("alert", numberedKey(2))).ID); d.Reason != notifier.ReasonCapped {
				t.Errorf("got %s %s after a restart, want capped", d.State, d.Reason)
			}
		})
	})
}

func TestDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withSlots(2))
		release := make(chan struct{})
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			<-release
			return newResult(notifier.OutcomeSent, "")
		}
		var ids []notifier.ID
		for i := range 5 {
			ids = append(ids, w.accept(newRequest("nudge", numberedKey(i))).ID)
		}
		<-w.provider.seen
		<-w.provider.seen
		stopped := make(chan struct{})
		go func() { w.stop(); close(stopped) }()
		waitUntil(t, "draining", func() bool { _, err := w.engine.Ready(t.Context()); return err != nil })
		ids = append(ids, w.accept(newRequest("nudge", "while-draining")).ID)
		close(release)
		<-stopped
		if _, err := w.engine.Accept(t.Context(), newRequest("nudge", "late")); err == nil {
			t.Error("accepted after the drain")
		}
		if got := w.provider.requestCount(); got != 2 {
			t.Errorf("got %d requests, want only the 2 that were in flight", got)
		}
		w = openWorld(t, w.path)
		for _, id := range ids {
			if d := w.waitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
				t.Errorf("got %s with %d possible effects after the restart, want sent with 1", d.State, d.PossibleEffects)
			}
		}
	})
}

func TestCall_AChannelThatPanicsLeavesAnUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.provider.answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
			if c.Delivery.Key == "poison" {
				panic("a library's bug")
			}
			return newResult(notifier.OutcomeSent, "")
		}
		poison, neighbour := w.accept(newRequest("nudge", "poison")), w.accept(newRequest("nudge", "k"))
		if d := w.waitEnded(poison.ID); d.State != notifier.StateUnknown || d.Reason != notifier.ReasonProviderError {
			t.Errorf("got %s %s, want unknown provider_error", d.State, d.Reason)
		}
		if d := w.waitEnded(neighbour.ID); d.State != notifier.StateSent {
			t.Errorf("the other delivery: got %s, want sent", d.State)
		}
	})
}

func TestReady_ReportsUnconfiguredAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		req := newRequest("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour)
		id := w.accept(req).ID
		w.stop()
		w = openWorld(t, w.path, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"renamed": shop}
		})
		waitUntil(t, "the account is reported as degraded", func() bool {
			degraded, err := w.engine.Ready(t.Context())
			return err == nil && cmp.Equal(degraded, []string{"account:apns.shop"})
		})
		if d := w.readStored(id); d.State != notifier.StatePending {
			t.Errorf("got %s, want pending", d.State)
		}
	})
}
