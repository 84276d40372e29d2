package features

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// "check -live" probes every account and names each failure, without sending a message.
func TestCheckLive(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 1, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	name := filepath.Join(dir, "notifier.yaml")
	good, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	f := sim.Files()
	for what, tc := range map[string]struct {
		from, to string
		code     int
		want     []string
	}{
		"all is well":        {"", "", 0, []string{"apns.shop: ok", "email.main: ok", "webhook.out: ok: skipped"}},
		"another key id":     {f.APNsKeyID, "OTHERKEY01", 3, []string{"apns.shop: bad_credentials: 403 InvalidProviderToken", "email.main: ok"}},
		"another password":   {f.SMTPPassword, "wrong", 3, []string{"email.main: bad_credentials: 535", "apns.shop: ok"}},
		"unreachable server": {sim.SMTPAddr(), testkit.FreeAddress(t), 3, []string{"email.main: unreachable: "}},
	} {
		t.Run(what, func(t *testing.T) {
			c := e2e.NewCLI(t, map[string]string{e2e.ListenVariable: "127.0.0.1:0"})
			text := string(good)
			if tc.from != "" {
				text = strings.ReplaceAll(text, tc.from, tc.to)
			}
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			stdout, stderr, code := c.Run("check", "-config", name, "-live")
			if code != tc.code {
				t.Errorf("got exit code %d, want %d: %s %s", code, tc.code, stdout, stderr)
			}
			for _, want := range tc.want {
				if !strings.Contains(stdout, want) {
					t.Errorf("%q is not in:\n%s", want, stdout)
				}
			}
		})
	}
	if log := sim.Effects(); len(log) > 0 {
		t.Errorf("the providers logged checks as messages: %+v", log)
	}
}
