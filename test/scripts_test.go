package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func runScript(t *testing.T, env []string, args ...string) (string, error) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs bash")
	}
	cmd := exec.CommandContext(t.Context(), "bash", args...)
	cmd.Env = env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestScratch_HidesTheUsersServers(t *testing.T) {
	t.Parallel()
	const kept = "NOTIFIER_TEST_SERVERS=/opt/servers"
	env := []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), kept}
	for _, name := range []string{
		"NOTIFIER_SERVER", "NOTIFIER_API_KEY", "NOTIFIER_API_KEY_EU", "NOTIFIER_RELAY_SOURCE", "DATABASE_URL", "PGHOST", "PGUSER",
		"REDISCLI_AUTH", "OTEL_EXPORTER_OTLP_ENDPOINT", "AWS_ACCESS_KEY_ID", "GOOGLE_APPLICATION_CREDENTIALS",
	} {
		env = append(env, name+"=production")
	}
	out, err := runScript(t, env, "internal/testkit/servertest/scratch.sh", "env")
	if err != nil || strings.Contains(out, "=production") || !strings.Contains(out, kept) {
		t.Errorf("got %v and this environment, want only the tests' own settings:\n%s", err, out)
	}
}

// macOS has no flock, and its TMPDIR ends in a slash.
func TestScratch_ConcurrentRunsWithoutFlock(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	for _, name := range []string{"bash", "chmod", "id", "mkdir", "mktemp", "rm"} {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(path, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	parent := t.TempDir() + "/"
	const script = `: >"$TMPDIR/file" && TMPDIR=$1 internal/testkit/servertest/scratch.sh true && test -e "$TMPDIR/file" && printf %s "$TMPDIR"`
	dir, err := runScript(t, []string{"PATH=" + bin, "TMPDIR=" + parent}, "internal/testkit/servertest/scratch.sh", "bash", "-c", script, "bash", parent)
	if err != nil || dir != filepath.Clean(dir) {
		t.Errorf("got %v, %q; want a clean path whose files survive another run", err, dir)
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("got %v, %v; want nothing left behind", left, err)
	}
}

// A run that ends removes its directory, possibly just after another run has found that it exists.
func TestScratch_DirectoryRemovedByAnotherRun(t *testing.T) {
	t.Parallel()
	const script = `mkdir() { command mkdir "$@" && if [[ $2 = */notifier-scratch-*-1 ]]; then rmdir "$2"; fi; }
		export -f mkdir
		internal/testkit/servertest/scratch.sh bash -c 'test -d "$TMPDIR"'`
	if out, err := runScript(t, []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()}, "-c", script); err != nil || out != "" {
		t.Errorf("got %v, %q; want a silent run in another directory", err, out)
	}
}
