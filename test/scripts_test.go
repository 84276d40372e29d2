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
	out, err := runScript(t, env, "servertest/scratch.sh", "env")
	if err != nil || strings.Contains(out, "=production") || !strings.Contains(out, kept) {
		t.Errorf("got %v and this environment, want only the tests' own settings:\n%s", err, out)
	}
}

func TestInstall_ExplainsMissingServers(t *testing.T) {
	t.Parallel()
	cat, err := exec.LookPath("cat")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir() // has neither the servers nor apt-get
	if err := os.Symlink(cat, filepath.Join(bin, "cat")); err != nil {
		t.Fatal(err)
	}
	out, err := runScript(t, []string{"PATH=" + bin}, "servertest/install.sh")
	if err == nil || !strings.Contains(out, "apt-get install redis-server ") || !strings.Contains(out, "make quick") {
		t.Errorf("got %v, %q; want a failure, the installation command and make quick", err, out)
	}
}
