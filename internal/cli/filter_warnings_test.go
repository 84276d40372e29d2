package cli

import (
	"os"
	"strings"
	"testing"
)

func TestFilters_ReportUnknownNames(t *testing.T) {
	t.Parallel()
	as := serveWithKeys(t)
	const meantType = `did you mean "weekly_digest"?`
	for _, c := range []struct {
		key, args string
		code      int
		want      string
	}{
		{"operator", "cancel -type weekly-digest -yes", 0, `warning: unknown type "weekly-digest"; ` + meantType},
		{"operator", "cancel -type weekly_digest -account main -reason scheduled -yes", 0, ""},
		{"operator", "cancel -account email.main -json", 0, `the channel "email" and the account "main"`},
		{"operator", "redrive -type wéekly_digest", 0, `"wéekly_digest"; ` + meantType},
		{"operator", "redrive -account main", 0, ""}, // it also counts webhooks, which have no such account
		{"operator", "resolve -sent -reason reply-lost", 0, `did you mean "reply_lost"?`},
		{"operator", "cancel -address (555)555-0123 -yes", 0, "warning: filter.address"},
		{"operator", "cancel -address +1(555)555-0123 -yes", 0, ""},
		{"operator", "redrive -address ann@example.com", 0, ""},
		{"operator", "usage -tenant shopp", 0, `did you mean "shop"?`},
		{"operator", "usage -tenant blog", 0, ""},
		{"operator", "suppressions -type WeeklyDigest", 0, meantType},
		{"shop", "list -account maim", 0, `did you mean "main"?`},
		{"shop", "list -account maim -json", 0, `did you mean "main"?`},
		{"weekly", "cancel -type weekly_orders_shipped", 0, "closest matches: weekly_digest\n"},

		{"shop", "list -type weekly-digest", 1, meantType},
		{"shop", "caps -type weekly-digest", 1, meantType},
		{"shop", "pause -type weekly-digest", 1, meantType},
		{"shop", "cancel -channel e-mail", 1, "email"},
		{"shop", "cancel -state pendng", 1, "pending"},
		{"shop", "cancel -fanout fan_1", 1, "fan"},
		{"shop", "suppressions -cause spam", 1, "complaint"},
	} {
		if _, stderr, code := as(c.key).run(strings.Fields(c.args)...); code != c.code || !isOnlyWarning(stderr, c.want) {
			t.Errorf("%s: got %d, %q; want %d, %q", c.args, code, stderr, c.code, c.want)
		}
	}
	_, stderr, _ := as("shop").run("reconcile", "-provider-log", os.DevNull, "-account", "main,maim")
	if strings.Count(stderr, "unknown account") != 1 {
		t.Errorf("reconcile: got %q, want one unknown account", stderr)
	}
}
