package request

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestDescribeUnknownAccount(t *testing.T) {
	t.Parallel()
	r := Rules{Access: map[notifier.Channel]AccountAccess{
		notifier.ChannelEmail: NewAccountAccess(map[string]AccountUse{"main": {}, "acme": {Tenants: &[]string{"acme"}}}),
		notifier.ChannelSMS:   NewAccountAccess(map[string]AccountUse{"main": {}}),
	}}
	for _, c := range []struct {
		tenant      string
		channel     notifier.Channel
		typed, want string
	}{
		{"acme", "", "acme", ""},
		{"acme", "", "acne", `unknown account "acne"; did you mean "acme"?`},
		{"acme", "", "email.acme", `unknown account "email.acme"; did you mean the channel "email" and the account "acme"?`},
		{"acme", "sms", "acme", `unknown sms account "acme"; closest matches: main`},
		{"acme", "fcm", "main", `unknown fcm account "main"`},
		{"shop", "", "acme", `unknown account "acme"; closest matches: main`},
		{"shop", "", "email.acme", `unknown account "email.acme"; closest matches: main`},
	} {
		if got := r.DescribeUnknownAccount(c.tenant, c.channel, c.typed); got != c.want {
			t.Errorf("%s: got %q, want %q", c.tenant, got, c.want)
		}
	}
}
