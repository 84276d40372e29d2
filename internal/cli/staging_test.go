package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestSend_DryRunShowsWatchedAllowlist(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	config := filepath.Join(dir, configName)
	addSetting := func(line string) {
		src, err := os.ReadFile(config)
		if err == nil {
			err = os.WriteFile(config, append(src, line...), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	addSetting("watch: true\n")
	c := newCLI(t, nil)
	s := c.serve(config)
	if _, _, code := c.run(append(sendArgs(s.url, nil), "-dry-run")...); code != 2 {
		t.Errorf("-dry-run with -wait exited with %d, want 2", code)
	}
	args := append(sendArgs(s.url, map[string]string{"-wait": ""}), "-dry-run")
	if out := c.mustRun(args...); !strings.Contains(out, `"dry_run":true`) || !strings.Contains(out, "DHL") {
		t.Errorf("send printed %s, want the rendered content", out)
	}
	addSetting("only: [sms]\n")
	testkit.Eventually(t, "the allowlist is active", func() bool { return strings.Contains(c.mustRun(args...), `"not_allowed"`) })
	if got := sim.Effects(); len(got) > 0 {
		t.Errorf("the provider received %v", got)
	}
}
