package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestReconcile_RejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"-since yesterday":                  "must be a time",
		"-since 1h -until 2h":               "-until must be later",
		"-since 30m":                        "excludes the whole range",
		"-slack -1s":                        "must not be negative",
		"-settle":                           "-settle requires -provider-log",
		"-provider-log x -format csv":       "use -columns",
		"-provider-log x -columns time=at":  "at least one of delivery and provider_id",
		"-provider-log x -columns sid=ID":   "must be FIELD=COLUMN",
		"-provider-log x -channel mail":     "must be one of",
		"-provider-log x -time-zone Nether": "IANA time zone",
	} {
		if _, stderr, code := newCLI(t, nil).run(strings.Fields("reconcile " + args)...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit code %d and %q, want 2 and %q", args, code, stderr, want)
		}
	}
}

func TestReconcile_StatusThatNoRowHas(t *testing.T) {
	t.Parallel()
	c, _ := serveSimulatedProject(t)
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"both.json":   `{"at": "2026-12-01T09:00:00Z", "id": "a", "status": "sent", "result": {"status": "sent"}}`,
		"nested.json": `{"at": "2026-12-01T09:00:00Z", "id": "b", "result": {"status": "failed"}}`,
	})
	for _, tc := range []struct {
		status, settle string
		wantCode       int
		wantMessage    bool
	}{
		{"status", "-settle", 1, true},
		{"status", "-settle=false", 0, true},
		{"result.status", "-settle", 0, false},
	} {
		_, stderr, code := c.run("reconcile", "-provider-log", filepath.Join(dir, "both.json"), "-provider-log", filepath.Join(dir, "nested.json"),
			"-columns", "time=at,provider_id=id,status="+tc.status, tc.settle)
		if code != tc.wantCode || strings.Contains(stderr, "no row of the log has the member") != tc.wantMessage {
			t.Errorf("%+v: got exit code %d and %q", tc, code, stderr)
		}
	}
}
