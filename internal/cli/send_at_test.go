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
			flags        string
			warns, fails bool
		}{
			{flags: in(0)},
			{flags: ""},
			{flags: in(time.Hour)},
			{flags: in(-2 * time.Minute), warns: true},
			{flags: in(-358*24*time.Hour) + " -dry-run", warns: true},
			{flags: "-send-at 2026-12-01T09:00", fails: true},
		} {
			flags := strings.Fields(fmt.Sprintf("-type bill -key %s-%d %s", command[0], i, tc.flags))
			_, stderr, code := f.run(append(command, flags...)...)
			warned := strings.Contains(stderr, "is in the past")
			namesFix := strings.Contains(stderr, "add Z for UTC")
			if warned != tc.warns || namesFix != tc.fails || (code != 0) != tc.fails {
				t.Errorf("%s %+v: got exit code %d and %q", command[0], tc, code, stderr)
			}
		}
	}
}
