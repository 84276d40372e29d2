package outages

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const (
	outageReset    = deliverytest.OutageReceipt + "priority: high\n"
	outageReminder = "order: claim_first\nchannels: [{channel: apns}]\nexpires_after: 24h\ndata: {n: {required: true}}\n"
)

func withDefaultBreaker(c *delivery.Config, policies map[string]string) {
	deliverytest.WithLimits(func(a *delivery.Account) {
		a.Breaker = delivery.Breaker{After: channels.DefaultBreakerAfter, Probe: channels.DefaultBreakerProbe}
	})(c, policies)
}

// A lone message fails for ten minutes. The full backoff allows five attempts in that time.
func TestOutageBackoff(t *testing.T) {
	t.Parallel()
	notSent := func(r notifier.Reason, change func(*channels.Result)) channels.Result {
		res := deliverytest.NewResult(notifier.OutcomeNotSent, r)
		change(&res)
		return res
	}
	down := deliverytest.Unreachable.Result
	closing := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonThrottled)
	for name, tc := range map[string]struct {
		policy  string
		result  channels.Result
		limited bool
	}{
		"high priority":         {outageReset, down, true},
		"high priority, 421":    {outageReset, closing, true},
		"open breaker":          {deliverytest.OutageReceipt, down, true},
		"closed breaker":        {deliverytest.OutageReceipt, closing, false},
		"single attempt":        {outageReminder, down, false},
		"long first delay":      {outageReset + "retry: {initial: 5m}\n", down, false},
		"rejected credentials":  {outageReset, deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials), false},
		"one address":           {outageReset, notSent(notifier.ReasonThrottled, func(r *channels.Result) { r.AddressOnly = true }), false},
		"throttled account":     {outageReset, notSent(notifier.ReasonThrottled, func(r *channels.Result) { r.AccountWide = true }), false},
		"Retry-After of 5 mins": {outageReset, notSent(notifier.ReasonThrottled, func(r *channels.Result) { r.RetryAfter = 5 * time.Minute }), false},
		"Retry-After and a long backoff": {
			outageReset + "retry: {factor: 100}\n",
			notSent(notifier.ReasonThrottled, func(r *channels.Result) { r.RetryAfter = 3 * time.Minute }), false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", tc.policy), withDefaultBreaker)
				over := w.StartOutage(tc.result)
				id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
				time.Sleep(10 * time.Minute)
				if got := w.Provider.RequestCount(); got > 5 != tc.limited || got > 23 { // the jitter can halve each minute
					t.Errorf("got %d attempts, want more than five: %t, and at most 23", got, tc.limited)
				}
				over.Store(true)
				time.Sleep(80 * time.Second)
				if d := w.ReadStored(id); tc.limited && d.State != notifier.StateSent {
					t.Errorf("got %s after the recovery, want sent", d.State)
				}
			})
		})
	}
}

// A message that fails while others are sent is itself the cause.
func TestOutageBackoff_OtherMessagesAreSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", outageReset), withDefaultBreaker)
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			if c.Delivery.Key == "cut off" {
				return deliverytest.Unreachable.Result
			}
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		id := w.Accept(deliverytest.NewRequest("alert", "cut off")).ID
		time.Sleep(time.Second)
		w.Accept(deliverytest.NewRequest("alert", "fine"))
		time.Sleep(10 * time.Minute)
		if got := len(w.ReadStored(id).Attempts); got != 5 {
			t.Errorf("got %d attempts, want 5", got)
		}
	})
}

// A provider that has just restarted often fails once more. The frequent retries must not lengthen the backoff after that.
func TestOutageBackoff_FailureAfterTheOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", outageReset), withDefaultBreaker)
		w.StartOutage(deliverytest.Unreachable.Result)
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		time.Sleep(8 * time.Minute)
		over := w.StartOutage(channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true})
		time.Sleep(65 * time.Second)
		over.Store(true)
		time.Sleep(6 * time.Minute)
		if d := w.ReadStored(id); d.State != notifier.StateSent {
			t.Errorf("got %s until %v, want sent", d.State, d.NextAttemptAt)
		}
	})
}

// One receiver's outage is not an outage of the provider.
func TestOutageBackoff_WebPush(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", strings.Replace(outageReset, "apns", "webpush", 1)),
			func(c *delivery.Config, _ map[string]string) {
				c.Kinds[notifier.ChannelWebPush] = deliverytest.FakeKind{Name: notifier.ChannelWebPush}
				c.Accounts[notifier.ChannelWebPush] = c.Accounts[notifier.ChannelAPNs]
			})
		w.StartOutage(deliverytest.Unreachable.Result)
		req := deliverytest.NewRequest("alert", "k")
		req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebPush: {{Value: "https://push.example/1"}}}
		w.Accept(req)
		time.Sleep(10 * time.Minute)
		if got := w.Provider.RequestCount(); got != 5 {
			t.Errorf("got %d attempts, want 5", got)
		}
	})
}

// While an account and its backup are both down, a delivery stays due for their probes. The limit must not postpone it.
func TestOutageBackoff_BackupIsDownToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, deliverytest.QuietCase{
		QuietOutage: deliverytest.QuietOutage{
			Phases:       deliverytest.FailFor(5*time.Minute, deliverytest.Unreachable.Result),
			HasBackup:    true,
			BackupPhases: deliverytest.FailFor(time.Hour, deliverytest.Unreachable.Result),
			Traffic:      []deliverytest.MessageStream{deliverytest.SendEvery("reset", 20*time.Second, 0, time.Minute)},
		},
		Want: map[string]deliverytest.ArrivalLimits{"reset": {Lost: 0, Delay: 2 * channels.DefaultBreakerProbe}},
	}.Run)
}
