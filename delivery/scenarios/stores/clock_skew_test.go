package stores

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// shortLivedPolicy expires after 20 seconds, which equals the clock skew.
const shortLivedPolicy = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 20s\nlease: 10s\ndata: {n: {required: true}}\n" +
	"retry: {initial: 1s, factor: 1, max: 1s, max_attempts: 100}\n"

// clockRows lists the test cases that compare ledger time with a node's, a client's or a provider's time.
var clockRows = []struct {
	name string
	run  func(t *testing.T, w *deliverytest.World, s *deliverytest.SharedStore)
}{
	{"a short-lived message is sent", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		w.WantSent("brief", "k")
	}},
	{"a message expires on time", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		w.Provider.Answer = alwaysRespond(channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable})
		began := time.Now()
		if got := w.WaitEnded(w.Accept(deliverytest.NewRequest("brief", "k")).ID); got.State != notifier.StateExpired {
			t.Errorf("got %s %s, want it expired", got.State, got.Reason)
		}
		wantAbout(t, "it expires after", time.Since(began), 20*time.Second)
	}},
	{"the provider gets the correct time to live", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		left := make(chan time.Duration, 1)
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			left <- time.Until(c.Delivery.ExpiresAt)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		w.Accept(deliverytest.NewRequest("brief", "k"))
		wantAbout(t, "the time to live is", <-left, 20*time.Second)
	}},
	{"a paused delivery is sent on resume", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		p := w.Pause(notifier.Pause{Type: "brief", Why: "a test"})
		id := w.Accept(deliverytest.NewRequest("brief", "k")).ID
		w.WaitPaused(id)
		began := time.Now()
		w.Resume(p.ID)
		if got := w.WaitEnded(id); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want it sent", got.State, got.Reason)
		}
		wantAbout(t, "it waits after the pause for", time.Since(began), time.Second)
	}},
	{"an attempt's duration is correct", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			<-time.After(5 * time.Second)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		a := firstAttempt(w, w.Accept(deliverytest.NewRequest("brief", "k")).ID)
		wantAbout(t, "the attempt took", a.FinishedAt.Sub(*a.StartedAt), 5*time.Second)
	}},
	{"a throttled account reports when it resumes", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		w.Provider.Answer = alwaysRespond(channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: 15 * time.Second, AccountWide: true})
		id := w.Accept(deliverytest.NewRequest("brief", "k")).ID
		deliverytest.WaitUntil(t, "it waits for its account", func() bool { return w.ReadFirstDeliveryView(id).Reason == notifier.ReasonThrottled })
		wantAbout(t, "it waits for", w.ReadFirstDeliveryView(id).NextAttemptAt.Sub(w.Engine.LedgerTime()), 15*time.Second)
		wantAbout(t, "the account waits for", w.Engine.AccountViews()[0].Until.Sub(w.Engine.LedgerTime()), 15*time.Second)
	}},
	{"rebuilt caps keep their window", func(t *testing.T, w *deliverytest.World, s *deliverytest.SharedStore) {
		w.WantSent("capped", "first")
		began := time.Now()
		s.LoseData()
		awaitDegraded(w, s.Reg, "redis_data_lost")
		if got := w.WaitEnded(w.Accept(deliverytest.NewRequest("capped", "second")).ID); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want sent once the cap allows it", got.State, got.Reason)
		}
		wantAbout(t, "the cap allows a send after", time.Since(began), time.Minute)
	}},
	{"a delivery accepted after a rewind pause is not a possible duplicate", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		p := w.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Why: "a test"})
		id, reminder := w.Accept(deliverytest.NewRequest("nudge", "before")).ID, deliverytest.NewRequest("nudge", "reminder")
		reminder.SendAt = w.Engine.LedgerTime().Add(10 * time.Second)
		scheduled := w.Accept(reminder).ID
		<-time.After(time.Second)
		w.Resume(p.ID)
		if got := firstAttempt(w, id).Reason; got != notifier.ReasonLedgerRewound {
			t.Errorf("accepted before the resume: got reason %q, want ledger_rewound", got)
		}
		if got := firstAttempt(w, w.Accept(deliverytest.NewRequest("nudge", "after")).ID).Reason; got != notifier.ReasonNone {
			t.Errorf("accepted afterwards: the reason is %q, want none", got)
		}
		if got := firstAttempt(w, scheduled).Reason; got != notifier.ReasonNone {
			t.Errorf("due afterwards: the reason is %q, want none", got)
		}
	}},
	{"an address that was dead and is registered again is another one", func(t *testing.T, w *deliverytest.World, _ *deliverytest.SharedStore) {
		w.Provider.Answer = alwaysRespond(channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress})
		w.WaitEnded(w.Accept(deliverytest.RequestTo("brief", "dead", "token", time.Now())).ID)
		w.Suppress(notifier.Suppression{Address: notifier.Address{Value: "token"}, Channel: notifier.ChannelAPNs, Cause: notifier.CauseInvalidAddress})
		w.Provider.Answer = nil
		<-time.After(time.Second)
		if got := w.WaitEnded(w.Accept(deliverytest.RequestTo("brief", "again", "token", time.Now())).ID); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want it sent", got.State, got.Reason)
		}
	}},
}

// Clock skew between the database and a node does not change any delay.
func TestClocks_TwentySecondsApart(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]time.Duration{"ahead": 20 * time.Second, "behind": -20 * time.Second} {
		for _, row := range clockRows {
			t.Run("the ledger is "+name+"/"+row.name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := deliverytest.NewSharedStore()
					w := deliverytest.NewWorld(t, deliverytest.WithPolicy("brief", shortLivedPolicy),
						deliverytest.WithPolicy("capped", deliverytest.DefaultPolicies["alert"]+
							"caps: [{name: one, per: [recipient], limit: 1, window: 1m, then: defer}]\n"), s.InstallInto, deliverytest.WithClockOffset(t, off))
					awaitDegraded(w, s.Reg)
					row.run(t, w, s)
				})
			})
		}
	}
}

// firstAttempt waits for a notification to end and returns its first attempt.
func firstAttempt(w *deliverytest.World, id notifier.ID) notifier.AttemptView {
	w.T.Helper()
	got := w.WaitEnded(id)
	if len(got.Attempts) == 0 {
		w.T.Fatalf("it ended %s %s without an attempt", got.State, got.Reason)
	}
	return got.Attempts[0]
}

func alwaysRespond(r channels.Result) func(context.Context, int, *channels.Call) channels.Result {
	return func(context.Context, int, *channels.Call) channels.Result { return r }
}

// wantAbout checks a duration, allowing for the engine's one-second polling interval.
func wantAbout(t *testing.T, what string, got, want time.Duration) {
	t.Helper()
	if (got - want).Abs() > 3*time.Second {
		t.Errorf("%s %v, want about %v", what, got, want)
	}
}
