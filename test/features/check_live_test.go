package features

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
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

func TestCheckLive_SendsTestMessages(t *testing.T) {
	t.Parallel()
	o := newAdminShell(t)
	f := o.sim.Files()
	subscription, err := json.Marshal(o.sim.Subscription("ann"))
	e2e.RequireNoError(t, err)
	testkit.WriteFiles(t, o.dir, map[string]string{"browser.json": string(subscription)})
	o.configure(fmt.Sprintf(`  expo: {app: {endpoint: %q, ca_file: %q, allow_private: true}}
  webpush: {site: {vapid_private_key: %q, subject: "mailto:ops@example.com", endpoint: %q, allow_private: true}}`, o.sim.FCMURL(), f.CAFile, f.VAPIDPrivateKey, o.sim.HTTPURL()))
	e2e.AddSMS(t, o.dir, o.sim)
	e2e.ReplaceInConfig(t, o.dir, "  email:\n", fmt.Sprintf("  email:\n    acme: {smtp: \"smtp://%s\", tls: none, from: a@acme.example, tenants: [acme]}\n", testkit.FreeAddress(t)))

	args := "check -live -to webpush=@browser.json"
	for _, channel := range []string{"apns", "email", "expo", "sms", "webhook"} {
		args += " -to '" + channel + "=" + e2e.AddressOf(o.sim, channel, 1) + "'"
	}
	o.want(2, "-to sms", "check -live -to email=ann@example.com -to sms=12")
	o.want(2, "no fcm account", args+" -to fcm="+e2e.AddressOf(o.sim, "fcm", 1))
	o.want(2, "require -live", "check -to email=ann@example.com")
	// A server would reject a status callback for a test message.
	o.configure("public_url: http://" + testkit.FreeAddress(t))
	o.sim.Watch(func(r *simulate.Request) {
		if strings.Contains(string(r.Body), "StatusCallback") {
			t.Errorf("got the request %s, want no status callback", r.Body)
		}
	})
	// The customer's broken account fails its check, but gets no message.
	output := o.want(3, "1 account failed", args)
	if strings.Count(output, "test message") != 6 || strings.Count(output, ": sent") != 6 || len(o.sim.Effects()) != 6 {
		t.Errorf("got %d messages and\n%s\nwant one on each channel", len(o.sim.Effects()), output)
	}

	o.configure(`only: ["*@example.com"]`)
	o.want(3, "the allowlist blocks", "check -live -account email.main -to email=ann@example.com -to email=bob@example.org")
	o.want(0, "sent; response: 250", "check -live -account email.main -to email=ann@example.com")
	o.sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 554, Reason: "5.7.1 Refused"}})
	o.want(3, "554", "check -live -account email.main -to email=ann@example.com")
	if got := len(o.sim.Inbox()); got != 7 {
		t.Errorf("got %d messages, want 7", got)
	}
}
