package cli

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestInitSMTP_GitIgnoresTheManualsSecrets(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs git")
	}
	dir := t.TempDir()
	newCLI(t, nil).mustRun("init", "-smtp", "smtp://mail.example.com", "-from", "a@example.com", dir)
	git := func(args ...string) []string {
		cmd := exec.CommandContext(t.Context(), "git", args...)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("git %s: %v\n%s", args[0], err, out)
		}
		return strings.Fields(string(out))
	}
	private := []string{
		"smtp.secret", "twilio.token", "AuthKey_ABCDE12345.p8", "service-account.json", "vapid.key", "api.key", "key.pem",
		"secrets/acme.url", "ledger-url", "redis-url",
		"notifier.db", "notifier.db-wal", "before-restore/notifier.db", "nightly.db", "ledger.dump",
	}
	public := []string{"notifier.yaml", "policies/hello.yaml", "templates/secrets/email.yaml", "ca.pem", "data.json"}
	git("init")
	if got := git(slices.Concat([]string{"check-ignore"}, private, public)...); !slices.Equal(got, private) {
		t.Errorf("git ignores %q, want %q", got, private)
	}
}
