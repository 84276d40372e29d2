package deliverytest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// DefaultPolicies has the types of every World: alert is send_first and nudge is claim_first. Both use apns.shop.
var DefaultPolicies = map[string]string{
	"alert": "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\n" +
		"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 8, max_unknown: 3}\n",
	"nudge": "order: claim_first\nchannels: [{channel: apns}]\nlease: 10s\n" +
		"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n",
}

// CappedAlert is a send_first policy that suppresses a recipient's second message within an hour.
const CappedAlert = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\nlease: 10s\ndata: {n: {required: true}}\n" +
	"caps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"

// These policies set what happens while Redis is unavailable.
const (
	CappedWaiter = CappedAlert + "redis_down: wait\n"
	DaringNudge  = "order: claim_first\nchannels: [{channel: apns}]\nlease: 10s\ndata: {n: {required: true}}\nredis_down: proceed\n"
)

// UnlimitedAlert sets no retry limits.
const UnlimitedAlert = "order: send_first\nchannels: [apns]\nexpires_after: 10m\nlease: 10s\ndata: {n: {required: true}}\n" +
	"retry: {initial: 100ms, factor: 1, max: 100ms}\n"

// ManyRetriesPolicy allows enough attempts to outlast any outage in these tests.
const ManyRetriesPolicy = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\n" +
	"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 100, max_unknown: 100}\n"

// OutageReceipt is a send_first policy with the default retries and a lifetime of one day.
const OutageReceipt = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 24h\ndata: {n: {required: true}}\n"

// OnePerHour is a policy line with a frequency cap of one message an hour for each recipient.
const OnePerHour = "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h}]\n"

// CapOf returns a policy line with a frequency cap named few.
func CapOf(limit int, window string) string {
	return fmt.Sprintf("caps: [{name: few, limit: %d, window: %s}]\n", limit, window)
}

// QuietSecondMinute is a policy line whose quiet hours are the second minute of virtual time.
const QuietSecondMinute = "quiet_hours: {from: \"01:01\", to: \"01:02\", zone: Europe/Paris}\n"

// PushThenEmail is a route that falls back from push to email after ten seconds.
const PushThenEmail = "route: first\nchannels: [{channel: apns, give_up_after: 10s}, {channel: email, account: main}]\n"

// LongEmail is a policy line that gives its type an email too long to stay in the SMTP sender's buffer.
const LongEmail = "description: A long email.\n"

// ExampleTiming returns the lines of an example policy that decide when it is sent and retried.
func ExampleTiming(t *testing.T, typ string) string {
	t.Helper()
	text, err := os.ReadFile(RepoPath(t, "examples/policies/"+typ+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	examples, problems := policy.Load(os.DirFS(RepoPath(t, "examples")), "policies")
	p := examples.Policy(typ)
	if p == nil {
		t.Fatal(problems)
	}
	stated := regexp.MustCompile(`(?m)^(order|expires_after|retry):.*\n`).FindAllString(string(text), -1)
	// The file need not state these two, because sign_in sets them.
	return strings.Join(stated, "") + fmt.Sprintf("priority: %s\nlease: %s\n", p.Priority, p.Lease)
}

// LoadPoliciesAndTemplates parses a policy for each type, and gives it a template for every channel.
func LoadPoliciesAndTemplates(t *testing.T, bodies map[string]string) (*policy.Set, *templates.Set) {
	t.Helper()
	fsys := fstest.MapFS{}
	for name, body := range bodies {
		fsys["policies/"+name+".yaml"] = &fstest.MapFile{Data: []byte(body)}
		fsys["templates/"+name+"/push.yaml"] = &fstest.MapFile{Data: []byte(template)}
		fsys["templates/"+name+"/sms.yaml"] = &fstest.MapFile{Data: []byte("text: hello\n")}
		fsys["templates/"+name+"/webhook.yaml"] = &fstest.MapFile{Data: []byte("body: {text: hello}\n")}
		fsys["templates/"+name+"/email.yaml"] = &fstest.MapFile{Data: []byte(emailTemplate(body))}
	}
	ps, problems := policy.Load(fsys, "policies")
	ts, more := templates.Load(fsys, "templates")
	for _, p := range append(problems, more...) {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return ps, ts
}

const template = "title: \"{{.n}}\"\nbody: hello\n"

// emailTemplate returns an email template, with an unsubscribe link if the policy enables it.
func emailTemplate(policy string) string {
	if strings.Contains(policy, LongEmail) {
		return "subject: \"{{.n}}\"\ntext: " + strings.Repeat("This is one line of a long email. ", 500) + "\n"
	}
	if strings.Contains(policy, "unsubscribe: true") {
		return "subject: \"{{.n}}\"\nhtml: <a href=\"{{.unsubscribe_url}}\">No more</a>\n"
	}
	return "subject: \"{{.n}}\"\ntext: hello\n"
}

// RepoPath returns the path of a file, given its name relative to the repository's root.
func RepoPath(t *testing.T, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, name)
		}
	}
	t.Fatal("the working directory is outside the repository")
	return ""
}
