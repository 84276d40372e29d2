package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestCheck_OpenChoices(t *testing.T) {
	t.Parallel()
	const (
		accounts = `channels:
  email:
    plain: {smtp: "smtp://127.0.0.1:1", from: a@example.com}
    keyed: {smtp: "smtp://127.0.0.1:1", from: a@example.com, key_header: X-Key, key_window: 24h}
`
		day         = "order: send_first\nexpires_after: 24h\n"
		atMostOnce  = "order: claim_first\nexpires_after: 24h\n"
		plain       = "channels: [{channel: email, account: plain}]\n"
		secret      = "data: {v: {secret: true}}\n"
		hour        = "order: send_first\nexpires_after: 1h\n"
		oneTimeCode = "data: {a: {secret: true}, v: {code: true}}\n"
		openCap     = "caps: [{name: c, limit: 3, window: 1h}]\n"

		needsSignIn     = "a.yaml:4: data.v: a type with a secret must state sign_in"
		codeNeedsSignIn = "a.yaml:4: data.v: a type with a code must state sign_in"
		needsThen       = "a.yaml:4: caps[0].then: required with send_first"
	)
	for name, tc := range map[string]struct{ defaults, policy, want string }{
		"secret":                          {"", day + plain + secret, needsSignIn},
		"secret with sign_in":             {"", day + plain + secret + "sign_in: true", ""},
		"secret with sign_in false":       {"", day + plain + secret + "sign_in: false", ""},
		"secret that obeys unsubscribes":  {"", day + plain + secret + "ignore_unsubscribes: false", ""},
		"secret with an inherited choice": {"ignore_unsubscribes: false", day + plain + secret, ""},
		"secret with an unsubscribe link": {"", day + plain + secret + "unsubscribe: true", ""},
		"secret with unsubscribe false":   {"", day + plain + secret + "unsubscribe: false", needsSignIn},
		"secret under claim_first":        {"", atMostOnce + plain + secret, ""},

		"short-lived code":               {"", hour + plain + oneTimeCode, codeNeedsSignIn},
		"code for a day":                 {"", day + plain + oneTimeCode, codeNeedsSignIn},
		"code under claim_first":         {"", atMostOnce + plain + oneTimeCode, codeNeedsSignIn},
		"code that ignores unsubscribes": {"", hour + plain + oneTimeCode + "ignore_unsubscribes: true", codeNeedsSignIn},
		"discount code":                  {"", hour + plain + oneTimeCode + "sign_in: false", ""},
		"login code with a cap":          {"", hour + plain + oneTimeCode + openCap + "sign_in: true", ""},

		"recipient cap":         {"", day + plain + openCap, needsThen},
		"address cap":           {"", day + plain + "caps: [{name: c, scope: address, limit: 3, window: 1h}]", needsThen},
		"inherited cap":         {openCap, day + plain, "_defaults.yaml:1: caps[0].then: required"},
		"replaced cap":          {"caps: [{name: d, limit: 3, window: 1h, then: defer}]", day + plain + openCap, needsThen},
		"cap with then":         {"", day + plain + "caps: [{name: c, limit: 3, window: 1h, then: suppress}]", ""},
		"tenant cap":            {"", day + plain + "caps: [{name: c, scope: tenant, limit: 3, window: 1h}]", ""},
		"cap under claim_first": {"", atMostOnce + plain + openCap, ""},

		"resend_keyed without a window": {"", day + plain + "unknown: resend_keyed", "a.yaml:4: unknown: resend_keyed never retries"},
		"resend_keyed with a window":    {"", day + "channels: [{channel: email, account: keyed}]\nunknown: resend_keyed", ""},
		"resend_keyed with one window": {"", day + "unknown: resend_keyed\nroute: first\n" +
			"channels: [{channel: email, account: plain, give_up_after: 1m}, {channel: email, account: keyed}]", ""},
	} {
		out, code := runCheck(t, map[string]string{
			configName:                "public_url: https://notify.example.com\n" + accounts,
			"policies/_defaults.yaml": tc.defaults,
			"policies/a.yaml":         tc.policy,
			"templates/a/email.yaml":  "subject: Hi\ntext: Hi",
		})
		wantCode := 0
		if tc.want != "" {
			wantCode = 3
		}
		if code != wantCode || !strings.Contains(out, tc.want) {
			t.Errorf("%s: got exit code %d and\n%swant %d and %q", name, code, out, wantCode, tc.want)
		}
	}
}

func TestServe_LogsOpenChoicesAndSends(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/bill.yaml":        "order: send_first\nexpires_after: 1h\nchannels: [email]\ncaps: [{name: bills, limit: 2, window: 1h}]\n",
		"templates/bill/email.yaml": "{text: Hi, subject: Bill}",
	})
	c := newCLI(t, nil)
	server := c.serve(filepath.Join(dir, configName))
	c.mustRun("send", "-server", server.url, "-type", "bill", "-recipient", "ann", "-key", "k", "-to", "email=ann@example.com", "-wait", "30s")
	if _, log := server.stop(); !strings.Contains(log, "caps[0].then: required") {
		t.Errorf("the log lacks the open choice:\n%s", log)
	}
}
