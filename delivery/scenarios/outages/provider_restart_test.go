package outages

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// These policies allow one attempt and have a backoff longer than any test. A successful send
// therefore proves that the retry was immediate and used no attempt.
const (
	onceClaimFirst = "order: claim_first\nchannels: [{channel: apns}]\nlease: 10s\n" +
		"data: {n: {required: true}}\nretry: {initial: 1h, factor: 1, max: 1h, max_attempts: 1, max_unknown: 1}\n"
	onceSendFirst = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 10h\nlease: 10s\n" +
		"data: {n: {required: true}}\nretry: {initial: 1h, factor: 1, max: 1h, max_attempts: 1, max_unknown: 1}\n"
)

// rejectAsUnprocessed makes the provider reject each delivery as unprocessed the given number of times.
func rejectAsUnprocessed(times int) func(context.Context, int, *channels.Call) channels.Result {
	return deliverytest.ScriptResults(slices.Repeat([]channels.Result{deliverytest.Unprocessed}, times)...)
}

// A restarting provider rejects all requests in flight. Each is retried immediately as a new
// attempt, and the breaker stays closed.
func TestRestart_InFlightIsRetriedImmediately(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const each = 10
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", onceClaimFirst),
			deliverytest.WithPolicy("alert", onceSendFirst), deliverytest.WithRegistry(reg), deliverytest.WithBreaker(4*each, 3))
		var underWay sync.WaitGroup
		underWay.Add(2 * each)
		w.Provider.Answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
			if n > 1 {
				return deliverytest.NewResult(notifier.OutcomeSent, "")
			}
			underWay.Done()
			underWay.Wait()
			return deliverytest.Unprocessed
		}
		var ids []notifier.ID
		for i := range each {
			ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", "n"+deliverytest.NumberedKey(i))).ID,
				w.Accept(deliverytest.NewRequest("alert", "a"+deliverytest.NumberedKey(i))).ID)
		}
		for _, id := range ids {
			d := w.WaitEnded(id)
			if d.State != notifier.StateSent || d.PossibleEffects != 1 || len(d.Attempts) != 2 || d.Attempts[0].Fence >= d.Attempts[1].Fence {
				t.Errorf("%s ended %s %s with %d possible effects after %+v; want sent by a second attempt with a new fence",
					d.ID, d.State, d.Reason, d.PossibleEffects, d.Attempts)
			}
		}
		if got := w.Provider.RequestCount(); got != 4*each {
			t.Errorf("got %d requests, want one for each attempt: %d", got, 4*each)
		}
		if slices.Contains(w.ListDegraded(), "account:apns.shop") {
			t.Error("the breaker is open: a restart counts as a failure")
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_retry_budget_exhausted_total", "shop"); got != 0 {
			t.Errorf("the retry budget held back %v deliveries, want none", got)
		}
	})
}

// If the immediate retry is also rejected, the normal backoff applies.
func TestRestart_RefusedTwiceBacksOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, typ := range []string{"nudge", "alert"} {
			w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", onceClaimFirst),
				deliverytest.WithPolicy("alert", onceSendFirst), deliverytest.WithBreaker(8, 2))
			w.Provider.Answer = rejectAsUnprocessed(20)
			for i := range 2 {
				id := w.Accept(deliverytest.NewRequest(typ, deliverytest.NumberedKey(i))).ID
				deliverytest.WaitUntil(t, "it waits", func() bool { return w.ReadStored(id).Reason == notifier.ReasonBackoff })
				d := w.ReadStored(id)
				if d.NextAttemptAt == nil || time.Until(*d.NextAttemptAt) < 20*time.Minute || len(d.Attempts) != 2 || w.Provider.RequestCount() != 2*(i+1) {
					t.Errorf("%s %d: next attempt at %v after %d requests in total; want two requests each and then the policy's backoff",
						typ, i, d.NextAttemptAt, w.Provider.RequestCount())
				}
				// Each delivery's second request counts as one provider failure towards the circuit breaker.
				if open := slices.Contains(w.ListDegraded(), "account:apns.shop"); open != (i == 1) {
					t.Errorf("%s %d: the breaker is open: %v, want it to open with the second delivery", typ, i, open)
				}
			}
		}
	})
}

// If a restarting provider rejects a retry, the immediate resend is not charged to the retry budget again.
func TestRestart_ResendSpendsNoRetryBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const retries = 10 // the initial retry budget of an account
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg), deliverytest.WithBreaker(retries, 0))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost), deliverytest.Unprocessed)
		var ids []notifier.ID
		for i := range retries {
			ids = append(ids, w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID)
		}
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateSent || len(d.Attempts) != 3 {
				t.Errorf("%s ended %s after %d attempts, want sent after 3", d.ID, d.State, len(d.Attempts))
			}
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_retry_budget_exhausted_total", "shop"); got != 0 {
			t.Errorf("the retry budget held back %v retries, want none", got)
		}
	})
}

// The breaker opens once the provider has rejected more requests than could have been in
// flight during a restart.
func TestRestart_AServerThatRefusesEverythingOpensTheBreaker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const slots, after, line = 4, 3, 100
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", onceClaimFirst), deliverytest.WithBreaker(slots, after))
		w.Provider.Answer = rejectAsUnprocessed(5)
		p := w.Pause(notifier.Pause{Type: "nudge", Why: "to make a line"})
		for i := range line {
			w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i)))
		}
		w.Resume(p.ID)
		deliverytest.WaitUntil(t, "the breaker is open", func() bool { return slices.Contains(w.ListDegraded(), "account:apns.shop") })
		if got, most := w.Provider.RequestCount(), 2*slots+after; got > most {
			t.Errorf("got %d requests before the breaker opened, want at most %d", got, most)
		}
	})
}
