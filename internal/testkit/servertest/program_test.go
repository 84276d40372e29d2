package servertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestProgram_SkipsOnlyIfMissingOutsideCI(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("-short: this test starts processes")
	}
	empty := t.TempDir()
	broken := t.TempDir()
	if err := os.WriteFile(filepath.Join(broken, "redis-server"), []byte("#!/bin/sh\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, path, ci, want string }{
		{"missing", empty, "", "--- SKIP"},
		{"missing with CI=false", empty, "false", "--- SKIP"},
		{"missing in CI", empty, "true", "--- FAIL"},
		{"does not start", broken, "", "--- FAIL"},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^TestRedis_ControllingADeadServerIsAnError$")
		cmd.Env = []string{"PATH=" + c.path, "CI=" + c.ci, "TMPDIR=" + os.TempDir()}
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) {
			t.Errorf("%s: got %v, want %s in:\n%s", c.name, err, c.want, out)
		}
	}
}
