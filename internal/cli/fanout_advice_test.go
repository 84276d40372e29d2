package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

var advisedIgnore = regexp.MustCompile(`-ignore "([^"]+)"`)

// followAdvice uploads a file, and reruns the command with each -ignore flag that it suggests. It returns the last
// run's standard error.
func (f *fanoutTest) followAdvice(text string, flags ...string) string {
	f.t.Helper()
	dir := f.t.TempDir()
	testkit.WriteFiles(f.t, dir, map[string]string{"f.csv": text})
	args := append([]string{"fanout", filepath.Join(dir, "f.csv"), "-type", "bill", "-key", "k"}, flags...)
	for range 3 {
		_, stderr, _ := f.run(args...)
		advice := advisedIgnore.FindStringSubmatch(stderr)
		if advice == nil {
			return stderr
		}
		if strings.ContainsAny(advice[1], "$`!\\") || !strings.Contains(stderr, "skips no row") {
			f.t.Errorf("got %q, want a flag that is safe to paste, and a caution about opt-outs", stderr)
		}
		args = append(args, "-ignore", advice[1])
	}
	f.t.Errorf("the advice has no effect: %q", args)
	return ""
}

func TestFanout_AdviceIsSafeToFollow(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	for _, tc := range []struct{ name, file, flags, want string }{
		{"opt-out in the first rows", "City,Unsubscribed\n1,gone@example.com,York,TRUE", "", `if column "Unsubscribed" marks opt-outs`},
		{"opt-out in a later row", "City,Unsubscribed\n2,a@example.com,Leeds,\n3,gone@example.com,York,TRUE", "-rate 20", "marks an opt-out"},
		{"shell syntax in headers", "Spend $USD,`id`,Last\u00a0Seen!\n4,b@example.com,1,2,3", "", ""},
		{"misspelled -column", "First\n5,c@example.com,Cy", "-column nmae=First", "correct the variable that -column assigns"},
		{"misspelled -data", "name\n6,d@example.com,Di", "-key other -data totl=1", "first remove anyone who opted out"},
		{"two columns for a variable", "Name,name\n7,e@example.com,Ed,Eve", "", "rename one, and skip it"},
	} {
		if got := f.followAdvice("recipient,email,"+tc.file, strings.Fields(tc.flags)...); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
	f.upload("recipient,email,Unsubscribed\n8,f@example.com,FALSE", "-ignore Unsubscribed", 0, "1 added")
	// Another server can have a fan-out with the same ID.
	server := " -server " + f.env["NOTIFIER_SERVER"]
	f.upload("recipient,email\n8,f@example.com", server, 0, "notifier cancel -fanout", server+`"`)
	f.wantEmails("a@example.com: Customer paid $0.00", "b@example.com: Customer paid $0.00", "f@example.com: Customer paid $0.00")
}

func TestFanout_OptOutFromOneChannel(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = `recipient,email,phone,SMS Opt Out,Email Opt Out
1,a@example.com,,,
2,b@example.com,+14155550102,yes,
3,c@example.com,+14155550103,,yes
4,d@example.com,+14155550104,yes,yes
`
	f.upload(file, "-rate 20", 1, `"SMS Opt Out" marks as opted out get no sms`,
		`f.csv:5: column "Email Opt Out" marks an opt-out`, "2 added, 0 already added, 2 rejected")
	f.wantEmails("a@example.com: Customer paid $0.00", "b@example.com: Customer paid $0.00")
}
