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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestOrders_EachOutcome(t *testing.T) {
	t.Parallel()
	lost := deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
	busy := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: 20 * time.Millisecond}
	away := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
	for _, tc := range []struct {
		name, typ string
		answers   []channels.Result
		want      deliverytest.EndSummary
	}{
		{"sent, claim first", "nudge", nil, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}},
		{"sent, send first", "alert", nil, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}},
		{"rejected, claim first", "nudge", []channels.Result{deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)},
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 0, Requests: 1}},
		{"transient rejection, claim first: no retry", "nudge", []channels.Result{deliverytest.TransientRejection},
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 0, Requests: 1}},
		{"transient rejection, send first: retried, no possible effect", "alert",
			[]channels.Result{deliverytest.TransientRejection, deliverytest.TransientRejection},
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 3}},
		{"transient and then final rejection, send first", "alert",
			[]channels.Result{deliverytest.TransientRejection, deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)},
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 0, Requests: 2}},
		{"only transient rejections, send first: until max_attempts", "alert",
			[]channels.Result{deliverytest.TransientRejection, deliverytest.TransientRejection, deliverytest.TransientRejection,
				deliverytest.TransientRejection, deliverytest.TransientRejection, deliverytest.TransientRejection,
				deliverytest.TransientRejection, deliverytest.TransientRejection, deliverytest.TransientRejection},
			deliverytest.EndSummary{State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed, Possible: 0, Requests: 8}},
		{"reply lost, then transient rejection, send first", "alert", []channels.Result{lost, deliverytest.TransientRejection},
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 3}},
		{"dead address, send first", "alert", []channels.Result{deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)},
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Possible: 0, Requests: 1}},
		{"reply lost, claim first: no retry", "nudge", []channels.Result{lost},
			deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Possible: 1, Requests: 1}},
		{"reply lost, send first: retried", "alert", []channels.Result{lost}, deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}},
		{"every reply lost, send first: until max_unknown", "alert", []channels.Result{lost, lost, lost, lost},
			deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonUnknownsUsed, Possible: 3, Requests: 3}},
		{"throttled, claim first", "nudge", []channels.Result{busy, busy}, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 3}},
		{"throttled, send first: uses no attempt", "alert", []channels.Result{busy, busy, busy, busy, busy, busy, busy, busy, busy},
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 10}},
		{"never connected, send first: uses no attempt", "alert", []channels.Result{away, away, away, away, away, away, away, away, away},
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 10}},
		{"token renewed: retried immediately", "nudge", []channels.Result{{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, Again: true}},
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 2}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t)
				w.Provider.Answer = deliverytest.ScriptResults(tc.answers...)
				got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest(tc.typ, "k")).ID))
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
		w := deliverytest.NewWorld(t, deliverytest.WithBreaker(1, 1))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.TransientRejection, deliverytest.TransientRejection)
		got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID))
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 3}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestSendFirst_UnknownStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"unknown: stop\n"))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
		got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID))
		if want := (deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonTimeOut, Possible: 1, Requests: 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestOrders_EveryAttemptHasTheSameIDsAndANewFence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, ""), deliverytest.NewResult(notifier.OutcomeUnknown, ""))
		w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
		first := w.Provider.Log[0]
		for i, e := range w.Provider.Log {
			if e.Key != first.Key || e.Delivery != first.Delivery {
				t.Errorf("attempt %d carries %v, the first %v", i+1, e, first)
			}
			if i > 0 && e.Fence <= w.Provider.Log[i-1].Fence {
				t.Errorf("attempt %d has fence %d after %d", i+1, e.Fence, w.Provider.Log[i-1].Fence)
			}
		}
	})
}

func TestClaimFirst_UnconfirmedPermitIsNotUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		// The first two permits are committed, but their responses are lost.
		lost := 2
		w.Ledger.SetFaults(func() error {
			if lost == 0 {
				return nil
			}
			lost--
			return errors.New("connection lost after the commit")
		}, nil)
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); w.SummarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.SummarizeEnd(d), want)
		}
		if got := w.Provider.Log[0].Fence; got != 3 {
			t.Errorf("got the call under fence %d, want 3: the first two permits are never used", got)
		}
	})
}

func TestSendFirst_TombstonePreventsDuplicate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"tombstone: 1h\n"))
		failing := true
		w.Ledger.SetFaults(nil, func() error {
			if failing {
				failing = false
				return errors.New("disk full")
			}
			return nil
		})
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); w.SummarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v: an outcome that could not be written is written later", w.SummarizeEnd(d), want)
		}
	})
}

func TestDispatch_NothingIsLeasedWhileAnOutcomeCannotBeWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		full, mended := errors.New("disk full"), make(chan struct{})
		w.Ledger.SetFaults(nil, func() error {
			select {
			case <-mended:
				return nil
			default:
				return full
			}
		})
		first := w.Accept(deliverytest.NewRequest("nudge", "k-1"))
		<-w.Provider.Seen
		deliverytest.WaitUntil(t, "the failed write", func() bool { return w.Engine.Unwritten() > 0 })
		second := w.Accept(deliverytest.NewRequest("nudge", "k-2"))
		if d := w.ReadStored(second.ID); d.State != notifier.StatePending || len(d.Attempts) > 0 {
			t.Errorf("got %s with %d attempts while outcomes cannot be written, want pending without", d.State, len(d.Attempts))
		}
		close(mended)
		for _, id := range []notifier.ID{first.ID, second.ID} {
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("got %s once the ledger writes again, want sent", d.State)
			}
		}
	})
}

func TestCall_ALongCallRenewsItsLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t,
			deliverytest.WithPolicy("alert",
				"order: send_first\nchannels: [{channel: apns, send_timeout: 20s}]\nexpires_after: 1h\nlease: 900ms\ndata: {n: {}}\n"))
		w.Provider.Answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
			select {
			case <-time.After(3 * time.Second): // more than three leases
				return deliverytest.NewResult(notifier.OutcomeSent, "")
			case <-ctx.Done():
				return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)
			}
		}
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); w.SummarizeEnd(d) != want {
			t.Errorf("got %+v, want %+v", w.SummarizeEnd(d), want)
		}
		if len(d.Attempts) != 1 || d.Attempts[0].Fence != 1 {
			t.Errorf("got the attempts %+v, want one under fence 1", d.Attempts)
		}
	})
}

func TestCaps(t *testing.T) {
	t.Parallel()
	capped := func(then string) deliverytest.Option {
		return deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+
			"caps: [{name: few, per: [recipient], limit: 2, window: 1h, then: "+then+"}]\n")
	}
	t.Run("suppress", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t, capped("suppress"))
			want := []notifier.State{notifier.StateSent, notifier.StateSent, notifier.StateSuppressed}
			for i, s := range want {
				if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID); d.State != s {
					t.Errorf("notification %d: got %s %s, want %s", i, d.State, d.Reason, s)
				}
			}
			if got := w.Provider.RequestCount(); got != 2 {
				t.Errorf("got %d requests, want 2", got)
			}
		})
	})
	t.Run("defer", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t, capped("defer"))
			for i := range 2 {
				w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID)
			}
			id := w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(2))).ID
			deliverytest.WaitUntil(t, "deferred", func() bool { return w.ReadStored(id).Reason == notifier.ReasonCap })
			if d := w.ReadStored(id); d.NextAttemptAt == nil || time.Until(*d.NextAttemptAt) < 50*time.Minute {
				t.Errorf("got the next attempt at %v, want it after the cap window", d.NextAttemptAt)
			}
		})
	})
	t.Run("an unknown outcome spends a unit and throttling does not", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t, capped("suppress"))
			w.Provider.Answer = deliverytest.ScriptResults(
				channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: time.Millisecond},
				deliverytest.NewResult(notifier.OutcomeUnknown, ""), deliverytest.NewResult(notifier.OutcomeUnknown, ""))
			d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
			if want := (deliverytest.EndSummary{State: notifier.StateUnknown,
				Reason: notifier.ReasonUnknownsUsed, Possible: 2, Requests: 3}); w.SummarizeEnd(d) != want {
				t.Errorf("got %+v, want %+v", w.SummarizeEnd(d), want)
			}
		})
	})
	t.Run("a transient rejection refunds its unit", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t, capped("suppress"))
			w.Provider.Answer = deliverytest.ScriptResults(deliverytest.TransientRejection, deliverytest.TransientRejection, deliverytest.TransientRejection)
			d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
			if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 4}); w.SummarizeEnd(d) != want {
				t.Errorf("got %+v, want %+v", w.SummarizeEnd(d), want)
			}
			for i, want := range []notifier.State{notifier.StateSent, notifier.StateSuppressed} {
				if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID); d.State != want {
					t.Errorf("notification %d after it: got %s %s, want %s", i+1, d.State, d.Reason, want)
				}
			}
		})
	})
	t.Run("rebuilt from the ledger at startup", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t, capped("suppress"))
			for i := range 2 {
				w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID)
			}
			w.Stop()
			w = deliverytest.OpenWorld(t, w.Path, capped("suppress"))
			if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(2))).ID); d.Reason != notifier.ReasonCapped {
				t.Errorf("got %s %s after a restart, want capped", d.State, d.Reason)
			}
		})
	})
}

func TestDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithSlots(2))
		release := make(chan struct{})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			<-release
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		var ids []notifier.ID
		for i := range 5 {
			ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
		}
		<-w.Provider.Seen
		<-w.Provider.Seen
		stopped := make(chan struct{})
		go func() { w.Stop(); close(stopped) }()
		deliverytest.WaitUntil(t, "draining", func() bool { _, err := w.Engine.Ready(t.Context()); return err != nil })
		ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", "while-draining")).ID)
		close(release)
		<-stopped
		if _, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("nudge", "late")); err == nil {
			t.Error("accepted after the drain")
		}
		if got := w.Provider.RequestCount(); got != 2 {
			t.Errorf("got %d requests, want only the 2 that were in flight", got)
		}
		w = deliverytest.OpenWorld(t, w.Path)
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
				t.Errorf("got %s with %d possible effects after the restart, want sent with 1", d.State, d.PossibleEffects)
			}
		}
	})
}

func TestCall_AChannelThatPanicsLeavesAnUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
			if c.Delivery.Key == "poison" {
				panic("a library's bug")
			}
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		poison, neighbour := w.Accept(deliverytest.NewRequest("nudge", "poison")), w.Accept(deliverytest.NewRequest("nudge", "k"))
		if d := w.WaitEnded(poison.ID); d.State != notifier.StateUnknown || d.Reason != notifier.ReasonProviderError {
			t.Errorf("got %s %s, want unknown provider_error", d.State, d.Reason)
		}
		if d := w.WaitEnded(neighbour.ID); d.State != notifier.StateSent {
			t.Errorf("the other delivery: got %s, want sent", d.State)
		}
	})
}

func TestReady_ReportsUnconfiguredAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour)
		id := w.Accept(req).ID
		w.Stop()
		w = deliverytest.OpenWorld(t, w.Path, func(c *delivery.Config, _ map[string]string) {
			shop := c.Accounts[notifier.ChannelAPNs]["shop"]
			c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"renamed": shop}
		})
		deliverytest.WaitUntil(t, "the account is reported as degraded", func() bool {
			degraded, err := w.Engine.Ready(t.Context())
			return err == nil && cmp.Equal(degraded, []string{"account:apns.shop"})
		})
		if d := w.ReadStored(id); d.State != notifier.StatePending {
			t.Errorf("got %s, want pending", d.State)
		}
	})
}
