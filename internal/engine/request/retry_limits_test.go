package request

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestIntent_RetryLimits(t *testing.T) {
	t.Parallel()
	const route = "route: first\nchannels: [{channel: apns, account: shop, give_up_after: 1m}, {channel: email, account: main}]\n"
	for name, tc := range map[string]struct {
		policy  string
		noEmail bool
		// want has max_attempts/max_unknown for each delivery.
		want string
	}{
		"defaults":            {policy: emailOnly, want: "0/0"},
		"max_attempts":        {policy: emailOnly + "retry: {max_attempts: 16}", want: "16/0"},
		"max_unknown":         {policy: emailOnly + "retry: {max_unknown: 4}", want: "0/4"},
		"both limits":         {policy: emailOnly + "retry: {max_attempts: 8, max_unknown: 3}", want: "8/3"},
		"unknown: stop":       {policy: emailOnly + "unknown: stop", want: "8/3"},
		"keyed resend":        {policy: emailOnly + "unknown: resend_keyed", want: "8/3"},
		"hop with a fallback": {policy: route, want: "8/5 0/0"},
		"no later address":    {policy: route, noEmail: true, want: "0/0"},
	} {
		to := map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: "a"}}, notifier.ChannelEmail: {{Value: "b"}}}
		if tc.noEmail {
			delete(to, notifier.ChannelEmail)
		}
		req := notifier.Request{Tenant: "default", Key: "k", Type: "news", Recipient: "u", To: to, Data: map[string]any{"n": "1"}}
		var got []string
		for _, d := range mustIntent(t, rulesWith(t, map[string]string{"news": tc.policy}), req).Deliveries {
			got = append(got, fmt.Sprintf("%d/%d", d.Terms.Retry.MaxAttempts, d.Terms.Retry.MaxUnknown))
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got the limits %q, want %q", name, got, tc.want)
		}
	}
}
