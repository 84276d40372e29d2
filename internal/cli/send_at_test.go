package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

func TestSendAt_Mistakes(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"f.csv": "recipient,email\n1,a@example.com\n"})
	in := func(d time.Duration) string { return "-send-at " + time.Now().Add(d).Format(time.RFC3339) }
	for _, command := range [][]string{{"fanout", filepath.Join(dir, "f.csv")}, {"send", "-recipient", "1", "-to", "email=a@example.com"}} {
		for i, tc := range []struct {
			flags, message string
			fails          bool
		}{
			{flags: in(0)},
			{flags: ""},
			{flags: in(time.Hour)},
			{flags: in(-2 * time.Minute), message: "is in the past"},
			{flags: in(-11 * time.Hour), message: "is in the past"},
			{flags: in(-13 * time.Hour), message: "more than 12 hours ago", fails: true},
			{flags: in(-358*24*time.Hour) + " -dry-run", message: "more than 12 hours ago", fails: true},
			{flags: "-send-at 2026-12-01T09:00", message: "add Z for UTC", fails: true},
		} {
			key := fmt.Sprintf("%s-%d", command[0], i)
			_, stderr, code := f.run(append(command, strings.Fields("-type bill -key "+key+" "+tc.flags)...)...)
			isExplained := strings.Contains(stderr, tc.message) && (tc.message != "" || !strings.Contains(stderr, "-send-at"))
			if !isExplained || (code != 0) != tc.fails {
				t.Errorf("%s %+v: got exit code %d and %q", command[0], tc, code, stderr)
			}
		}
	}
}

// The error advises omitting the time, which must complete an interrupted upload without a duplicate.
func TestSendAt_RerunWithoutTheTime(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	ago := func(d time.Duration) string { return "-send-at " + time.Now().Add(-d).Format(time.RFC3339) }
	const first = "recipient,email\n1,a@example.com\n"
	const whole = first + "2,b@example.com\n"
	f.upload(first, ago(time.Minute), 0, "1 added")
	f.upload(whole, ago(20*time.Hour), 2, "omit it")
	f.upload(whole, "", 0, "1 added")
	f.wantEmails("a@example.com: Customer paid $0.00", "b@example.com: Customer paid $0.00")
}
