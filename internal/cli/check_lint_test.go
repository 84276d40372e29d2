package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestCheck_Lint(t *testing.T) {
	t.Parallel()
	for policy, want := range map[string]string{
		"order: send_first\ndata: {c: {code: true, filled: true}}":                "",
		"order: claim_first\ndata: {c: {code: true, filled: true}}":               "t.yaml:1: warning: order: claim_first",
		"order: claim_first\ndata: {c: {filled: true}}":                           "",
		"order: claim_first\ndata: {c: {filled: true}}\nretry: {max_attempts: 3}": "t.yaml:3: warning: retry: the retry delays total 25s",
	} {
		dir, c := t.TempDir(), newCLI(t, nil)
		testkit.WriteFiles(t, dir, map[string]string{
			"policies/t.yaml":      policy + "\nexpires_after: 24h\nchannels: [{channel: sms}]\ncaps: [{name: c, scope: address, limit: 1, window: 1h}]\n",
			"templates/t/sms.yaml": "text: Code {{.c}}\n",
		})
		args := []string{"check", "-policies", filepath.Join(dir, "policies"), "-templates", filepath.Join(dir, "templates")}
		c.mustRun(append(args, "-strict")...)
		c.mustRun(append(args, "-lint")...)
		out, _, code := c.run(append(args, "-strict", "-lint")...)
		if !strings.Contains(out, want) || (code == 0) != (want == "") {
			t.Errorf("%q: got exit code %d and %q, want %q", policy, code, out, want)
		}
	}
}
