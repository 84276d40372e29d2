package risk_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/risk"
)

func TestUsualLimits(t *testing.T) {
	t.Parallel()
	const (
		sms, email    = notifier.ChannelSMS, notifier.ChannelEmail
		push, webhook = notifier.ChannelAPNs, notifier.ChannelWebhook
		unknowns      = notifier.ReasonUnknownsUsed
	)
	type result struct {
		level               risk.Level
		loss                notifier.Reason
		counted, additional bool
	}
	for name, tc := range map[string]struct {
		channel                notifier.Channel
		retry                  notifier.Retry
		tries, maybe, capLimit int
		waited                 bool
		want                   result
	}{
		"SMS after one":            {channel: sms, tries: 1, maybe: 1},
		"SMS after two":            {channel: sms, tries: 2, maybe: 2, want: result{level: risk.LastRetry}},
		"SMS after three":          {channel: sms, tries: 3, maybe: 3, want: result{risk.LastRetry, unknowns, true, true}},
		"SMS after twenty":         {channel: sms, tries: 20, maybe: 20, want: result{risk.LastRetry, unknowns, true, true}},
		"push after three":         {channel: push, tries: 3, maybe: 3},
		"push after four":          {channel: push, tries: 4, maybe: 4, want: result{level: risk.LastRetry}},
		"push after five":          {channel: push, tries: 5, maybe: 5, want: result{risk.LastRetry, unknowns, true, true}},
		"eighth attempt of a push": {channel: push, tries: 7, maybe: 2, want: result{level: risk.LastRetry}},
		"webhook after six":        {channel: webhook, tries: 6, maybe: 6},
		"eight 404s":               {channel: webhook, tries: 8, want: result{risk.Retried, notifier.ReasonAttemptsUsed, true, true}},
		"eight 404s, max_attempts": {channel: webhook, retry: notifier.Retry{MaxAttempts: 20}, tries: 8},
		"max_unknown":              {channel: sms, retry: notifier.Retry{MaxUnknown: 10}, tries: 7, maybe: 7},
		"refused email":            {channel: email, tries: 1, want: result{loss: notifier.ReasonRefused, counted: true}},
		"cooldown after one":       {channel: sms, tries: 1, maybe: 1, capLimit: 1, want: result{additional: true}},
		"cooldown after two":       {channel: push, tries: 2, maybe: 2, capLimit: 1, want: result{counted: true, additional: true}},
		"webhook fills its cap":    {channel: webhook, tries: 2, maybe: 2, capLimit: 1, want: result{additional: true}},
		"large cap":                {channel: sms, tries: 1, maybe: 1, capLimit: 100},
		"large cap that was full":  {channel: sms, tries: 1, maybe: 1, capLimit: 100, waited: true, want: result{counted: true}},
	} {
		d := &notifier.Delivery{Order: notifier.OrderSendFirst, Lane: notifier.Lane{Channel: tc.channel}, Terms: notifier.Terms{Retry: tc.retry}}
		if tc.capLimit > 0 {
			d.Terms.Caps = []notifier.Cap{{Limit: tc.capLimit, Window: time.Hour, Then: notifier.CapSuppress}}
		}
		var attempts []notifier.AttemptView
		if a := risk.RetryCounterAttempt("c"); tc.waited {
			attempts = append(attempts, notifier.AttemptView{Reason: a.Reason, ProviderStatus: a.ProviderStatus})
		}
		h := risk.History{Tries: tc.tries, Maybe: tc.maybe, Attempts: func() []notifier.AttemptView { return attempts }}
		got := result{risk.Of(d, h, time.Now()), risk.LikelyLoss(d, h), risk.CountsAsFailed(d, h), risk.IsAdditionalRetry(d, h)}
		if got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
		if got, want := risk.HasCooldown(d), tc.capLimit == 1; got != want {
			t.Errorf("%s: HasCooldown is %t, want %t", name, got, want)
		}
		d.Order = notifier.OrderClaimFirst
		h.Maybe = 0
		if risk.CountsAsFailed(d, h) || risk.IsAdditionalRetry(d, h) || risk.HasCooldown(d) {
			t.Errorf("%s: a usual limit applies to claim_first", name)
		}
	}
}
