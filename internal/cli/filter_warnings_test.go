package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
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
		{"operator", "cancel -type weekly_digest -account main -reason scheduled -yes", 0, ""},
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

func TestCancel_FailsIfAnUnknownNameMatchesNothing(t *testing.T) {
	t.Parallel()
	as := serveWithKeys(t)
	for _, c := range []struct{ key, args, warning string }{
		{"operator", "-type weekly-digest -yes", `warning: unknown type "weekly-digest"; did you mean "weekly_digest"?`},
		{"operator", "-type weekly-digest -dry-run", `did you mean "weekly_digest"?`},
		{"operator", "-account email.main -json", `the channel "email" and the account "main"`},
		{"operator", "-reason sheduled", `did you mean "scheduled"?`},
		{"weekly", "-type weekly_orders_shipped", "closest matches: weekly_digest\n"},
	} {
		stdout, stderr, code := as(c.key).run(strings.Fields("cancel " + c.args)...)
		if code != 1 || stdout != "" || strings.Count(stderr, c.warning) != 1 || !strings.Contains(stderr, "no delivery matches") {
			t.Errorf("%s: got %d, %q, %q; want 1 and %q", c.args, code, stdout, stderr, c.warning)
		}
	}
}

func TestCancel_BacklogOfADeletedType(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	c.mustRun(sendArgs(s.url, map[string]string{"-wait": "", "-send-at": time.Now().Add(time.Hour).Format(time.RFC3339)})...)
	s.stop()
	if err := os.Remove(filepath.Join(dir, "policies", "order_shipped.yaml")); err != nil {
		t.Fatal(err)
	}
	s = c.serve(filepath.Join(dir, configName))
	stdout, stderr, code := c.run("cancel", "-server", s.url, "-type", "order_shipped", "-yes")
	if code != 0 || stdout != "1 cancelled\n" || !isOnlyWarning(stderr, "unknown type") {
		t.Errorf("got %d, %q, %q; want 1 cancelled, and a warning", code, stdout, stderr)
	}
}
