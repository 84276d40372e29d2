package cli

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/policy"
)

// wantLines checks that out has each line, ignoring column alignment.
func wantLines(t *testing.T, out string, want ...string) {
	t.Helper()
	var lines []string
	for line := range strings.Lines(out) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	for _, line := range want {
		if !slices.Contains(lines, line) {
			t.Errorf("missing line %q in:\n%s", line, out)
		}
	}
}

func TestPolicyShow(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), newCLI(t, nil)
	c.mustRun("init", dir)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/_defaults.yaml": `retry: {initial: 2s, max: 10m}
caps: [{name: daily, limit: 9, window: 24h, then: defer}]
quiet_hours: {from: "22:00", to: "07:00", zone: Europe/Paris}
`,
		"policies/plain.yaml":      "order: claim_first\nchannels: [{channel: sms}]\n",
		"templates/plain/sms.yaml": "text: Hello\n",
		"policies/alert.yaml": `order: claim_first
route: first
channels:
  - {channel: webhook, give_up_after: 90s}
  - {channel: email}
retry: {max: 90m}
caps: [{name: alerts, limit: 2, window: 1h}]
data: {host: {filled: true}}
renamed_from: [alarm]
`,
		"policies/broken.yaml": "order: claim_first\nchannels: [{channel: email}]\nlease: soon\n",
	})
	args := func(more ...string) []string {
		return append([]string{"policy", "-config", filepath.Join(dir, configName)}, more...)
	}
	show := func(typ string) string {
		return strings.ReplaceAll(c.mustRun(args("show", typ)...), dir+"/policies/", "")
	}
	wantLines(t, show("alert"),
		"order alert.yaml:1 claim_first",
		"channels[0].give_up_after alert.yaml:4 1m30s",
		"channels[1].account default main",
		"channels[1].send_timeout default 12m",
		"channels[1].give_up_after default -",
		"data.host alert.yaml:8 filled, required",
		"renamed_from[0] alert.yaml:9 alarm",
		"expires_after default 24h",
		"retry.initial _defaults.yaml:1 2s",
		"retry.max alert.yaml:6 1h30m",
		"retry.max_unknown.email default 3",
		"caps[0].then default suppress", // the policy's list replaces the default list
		"quiet_hours.zone _defaults.yaml:3 Europe/Paris")
	wantLines(t, show("weekly_digest"), "caps[0].scope weekly_digest.yaml:34 tenant")
	wantLines(t, show("plain"), "caps[0].then _defaults.yaml:2 defer", "renamed_from default -")

	var report policyReport
	if err := json.Unmarshal([]byte(c.mustRun(args("show", "alert", "-json")...)), &report); err != nil {
		t.Fatal(err)
	}
	if want := (policySetting{"retry.max_attempts", 8.0, "default"}); !slices.Contains(report.Settings, want) {
		t.Errorf("missing %v in %v", want, report.Settings)
	}
	for f := range policy.FileType().Fields() {
		name := f.Tag.Get("yaml")
		if !slices.ContainsFunc(report.Settings, func(s policySetting) bool { return strings.HasPrefix(s.Field, name) }) {
			t.Errorf("the field %s is not shown", name)
		}
	}

	for _, tc := range []struct {
		args, want string
		code       int
	}{
		{"show broken", "broken.yaml:3: lease", 1},
		{"show alret", "available types: alert", 1},
		{"show", "requires TYPE", 2},
		{"alert", "usage: notifier policy show TYPE", 2},
		{"edit alert", `unknown subcommand "edit"`, 2},
	} {
		if out, stderr, code := c.run(args(strings.Fields(tc.args)...)...); code != tc.code || out != "" || !strings.Contains(stderr, tc.want) {
			t.Errorf("policy %s: got %d, %q, %q; want %d, %q", tc.args, code, out, stderr, tc.code, tc.want)
		}
	}
}

// showPolicyOf returns the output of "policy show" for the type a in a folder of policies.
func showPolicyOf(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, files)
	return strings.ReplaceAll(newCLI(t, nil).mustRun("policy", "show", "a", "-policies", dir), dir+"/", "")
}

func TestPolicyShow_SignIn(t *testing.T) {
	t.Parallel()
	out := showPolicyOf(t, map[string]string{
		"_defaults.yaml": "priority: bulk\nlease: 5m\nquiet_hours: {from: '22:00', to: '07:00', zone: UTC}\n",
		"a.yaml":         "sign_in: true\nignore_complaints: false\norder: send_first\nchannels: [email]\nexpires_after: 2h\ndata: {link: {required: true, secret: true}}",
	})
	wantLines(t, out, "sign_in a.yaml:1 true", "priority a.yaml:1 high", "lease a.yaml:1 20s", "quiet_hours a.yaml:1 -",
		"ignore_unsubscribes a.yaml:1 true", "ignore_complaints a.yaml:2 false", "data.link a.yaml:6 filled, required, secret")
}

func TestPolicyShow_RetryLimits(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string][]string{
		"channels: [email]": {"retry.max_attempts default -", "retry.max_unknown.email default -"},
		"retry: {max_attempts: 9, max_unknown: 4}\nchannels: [email]": {"retry.max_attempts a.yaml:3 9", "retry.max_unknown a.yaml:3 4"},
		"route: first\nchannels: [{channel: sms, give_up_after: 1m}, email]": {
			"retry.max_attempts.sms default 8", "retry.max_attempts.email default -", "retry.max_unknown.sms default 3", "retry.max_unknown.email default -"},
		"route: first\nchannels: [{channel: sms, account: x, give_up_after: 1m}, {channel: sms, account: z}]": {
			"retry.max_attempts.sms.x default 8", "retry.max_attempts.sms.z default -"},
	} {
		wantLines(t, showPolicyOf(t, map[string]string{"a.yaml": "order: send_first\nexpires_after: 1h\n" + settings}), want...)
	}
}

func TestPolicyShow_Requirements(t *testing.T) {
	t.Parallel()
	out := showPolicyOf(t, map[string]string{"a.yaml": "order: claim_first\nchannels: [email]\nrequire_entity: true\nattachments: {max_bytes: 9, required: true}\n" +
		"data: {amount: {type: number}, status: {one_of: [pending, refunded]}}"})
	wantLines(t, out, "require_entity a.yaml:3 true", "attachments.required a.yaml:4 true", "data.amount.type a.yaml:5 number",
		"data.status.one_of a.yaml:5 pending, refunded")
}
