package request

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

func TestIntent_NamedAccount(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{
		"news":   "channels: [email]\n",
		"pinned": "channels: [{channel: email, account: main, template: news}]\n",
		"mixed":  "channels: [{channel: email, template: news}, {channel: apns, account: main, template: news}]\n",
	})
	uses := map[string]AccountUse{
		"main": {}, "office": {Tenants: &[]string{DefaultTenant}},
		"own": {Tenants: &[]string{"acme"}, Backup: "spare"}, "spare": {Tenants: &[]string{"acme", "beta"}},
	}
	r.Access[notifier.ChannelEmail] = NewAccountAccess(uses)
	r.Accounts[notifier.ChannelEmail] = map[string]channels.Channel{}
	for name := range uses {
		r.Accounts[notifier.ChannelEmail][name] = fakeAccount{}
	}
	for name, tc := range map[string]struct{ tenant, typ, named, want string }{
		"customer names the shared account":   {"acme", "news", "main", ""},
		"customer names another's account":    {"acme", "news", "office", ""},
		"customer names its own":              {"acme", "news", "own", "own"},
		"customer names its backup":           {"acme", "news", "spare", "spare"},
		"policy names the shared account":     {"acme", "pinned", "", "main"},
		"customer repeats the policy's":       {"acme", "pinned", "main", "main"},
		"policy names it on another channel":  {"acme", "mixed", "main", ""},
		"default tenant with its own account": {DefaultTenant, "news", "main", "main"},
		"tenant without an account":           {"outlet", "news", "main", "main"},
		"tenant with only a backup":           {"beta", "news", "main", "main"},
	} {
		t.Run(name, func(t *testing.T) {
			req := newsRequest()
			req.Tenant = tc.tenant
			req.Type = tc.typ
			req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: "ann@example.com", Account: tc.named}}}
			if tc.want == "" {
				_, _, err := r.Intent(&req, now, now)
				wantError(t, err, notifier.CodeInvalid, "to.email[0].account")
			} else if got := mustIntent(t, r, req).Deliveries[0].Lane.Account; got != tc.want {
				t.Errorf("got the account %q, want %q", got, tc.want)
			}
		})
	}
}
