package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// StartProviders starts the simulated providers in the test process, so they survive a killed server.
func StartProviders(t *testing.T) *simulate.Server {
	t.Helper()
	return StartProvidersWith(t, simulate.Config{})
}

func StartProvidersWith(t *testing.T, cfg simulate.Config) *simulate.Server {
	t.Helper()
	cfg.Dir = t.TempDir()
	sim, err := simulate.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := sim.Close(); err != nil {
			t.Errorf("close the simulated providers: %v", err)
		}
	})
	return sim
}

// WriteInstallation writes a directory for "notifier serve" whose accounts use the simulated providers.
// inFlight is each account's max_in_flight, or 0 for the default. policies holds YAML by type.
//
// The harness shortens durations, but keeps the default retry budget, attempt limits and circuit breaker
// thresholds. A test that needs another value sets it itself, and states why.
func WriteInstallation(t testing.TB, sim *simulate.Server, inFlight int, policies map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	f := sim.Files()
	files := map[string]string{
		"notifier.yaml": fmt.Sprintf(`
listen: {http: "${%[1]s}"}
ledger: sqlite:notifier.db
channels:
  apns:
    shop: {key_file: %[3]q, key_id: %[4]q, team_id: %[5]q, topic: %[6]q, environment: production, endpoint: %[7]q, ca_file: %[8]q, allow_private: true, max_in_flight: %[2]d}
  email:
    main: {smtp: "smtp://%[9]s:%[10]s@%[11]s", tls: starttls, ca_file: %[12]q, from: "Shop <no-reply@example.com>", allow_private: true, max_in_flight: %[2]d}
  webhook:
    out: {secrets: {default: [%[13]q]}, allow_private: true, max_in_flight: %[2]d}
`, ListenVariable, cmp.Or(inFlight, delivery.DefaultMaxInFlight), f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic, sim.APNsURL(), f.CAFile,
			f.SMTPUser, f.SMTPPassword, sim.SMTPAddr(), f.CAFile, f.WebhookSecret),
		"templates/note/push.yaml":    "title: Note\nbody: \"{{.text}}\"\n",
		"templates/note/email.yaml":   "subject: Note\ntext: \"{{.text}}\"\n",
		"templates/note/webhook.yaml": "body: {text: \"{{.text}}\"}\n",
	}
	for typ, policy := range policies {
		files["policies/"+typ+".yaml"] = policy
	}
	for name, text := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// QuickPolicy returns a policy for APNs, email and webhooks with short retry delays. capped is the
// hourly frequency cap, or 0 for none. The lease and timeouts are long enough for a busy machine.
// They do not slow down crash tests, because a SQLite server recovers leases at startup.
func QuickPolicy(order notifier.Order, capped int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "order: %s\ndescription: For a test.\n", order)
	b.WriteString("channels:\n")
	for _, ch := range []string{"apns", "email", "webhook"} {
		fmt.Fprintf(&b, "  - {channel: %s, template: note, send_timeout: 1m}\n", ch)
	}
	b.WriteString("data: {text: {required: true}}\nlease: 2m\nexpires_after: 1h\n")
	b.WriteString("retry: {initial: 50ms, factor: 1, max: 50ms}\n")
	if capped > 0 {
		fmt.Fprintf(&b, "caps: [{name: hourly, per: [recipient], limit: %d, window: 1h}]\n", capped)
	}
	return b.String()
}

// AddressesFor returns the "to" field for recipient number n on one channel.
func AddressesFor(sim *simulate.Server, channel string, n int) map[string][]map[string]string {
	field, value := "", ""
	switch channel {
	case "apns":
		field, value = "token", fmt.Sprintf("d%063x", n) // the prefix avoids a token of all zeros, which is invalid
	case "email":
		field, value = "address", fmt.Sprintf("r%d@example.com", n)
	case "expo":
		field, value = "token", fmt.Sprintf("ExponentPushToken[%022d]", n)
	case "fcm":
		field, value = "token", fmt.Sprintf("fGh-12345678:APA91b%0120d", n)
	case "sms":
		field, value = "number", fmt.Sprintf("+1555%07d", 5550000+n)
	case "webhook":
		field, value = "url", fmt.Sprintf("%s/hooks/%d", sim.HTTPURL(), n)
	}
	return map[string][]map[string]string{channel: {{field: value}}}
}

// WritePostgresInstallation returns an installation that uses an empty Postgres database.
func WritePostgresInstallation(t *testing.T) (dir string) {
	t.Helper()
	dir = WriteInstallation(t, StartProviders(t), 0, map[string]string{
		"note": QuickPolicy(notifier.OrderSendFirst, 0), "digest": QuickPolicy(notifier.OrderClaimFirst, 0)})
	return NodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).AsNode(t, filepath.Join(DeployDir, "redis.conf")))
}

// NewServerWithFiles returns a server for a project that lacks only a listen address.
func NewServerWithFiles(t *testing.T, files map[string]string, env ...string) *Server {
	t.Helper()
	files[ConfigName] += "\nlisten: {http: \"${" + ListenVariable + "}\"}\n"
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, files)
	return NewServer(t, testkit.Binary(t), dir, env...)
}

func ProviderLogPath(sim *simulate.Server) string {
	return filepath.Join(filepath.Dir(sim.CAFile()), simulate.LogName)
}
