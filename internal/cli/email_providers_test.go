package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
)

// Through every email API, a request with a bcc delivers one copy per address, and the
// simulator's log reconciles with the ledger.
func TestEmailProviders(t *testing.T) {
	t.Parallel()
	for provider, settings := range map[string]string{
		"ses":      `region: eu-west-1, aws: {access_key_id: notifier, secret_access_key: "${KEY}"}`,
		"mailgun":  `api_key: "${KEY}", domain: example.com`,
		"sendgrid": `api_key: "${KEY}"`, "postmark": `api_key: "${KEY}"`, "resend": `api_key: "${KEY}"`,
	} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			sim, err := simulate.Start(simulate.Config{Dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = sim.Close() })
			// Postmark and Resend can also resolve a lost response without a duplicate.
			unknown := map[string]string{"postmark": "lookup", "resend": "resend_keyed"}[provider]
			policy := "order: send_first\nexpires_after: 1h\nretry: {initial: 100ms, factor: 1, max: 100ms}\nchannels: [{channel: email}]\n"
			if unknown != "" {
				policy += "unknown: " + unknown + "\n"
				sim.SetFaults([]simulate.Fault{{Kind: simulate.FaultDropReply, Times: 1}})
			}
			writeHelloProject(t, dir, policy, fmt.Sprintf("channels: {email: {main: {provider: %s, %s, from: a@example.com, endpoint: %q, allow_private: true}}}\n",
				provider, settings, sim.HTTPURL()))
			c := newCLI(t, map[string]string{"KEY": sim.Files().SMTPPassword})
			if out, errs, code := c.run("check", "-live", "-config", filepath.Join(dir, configName)); code != 0 || strings.Contains(out+errs, "warning: unknown") {
				t.Errorf("check -live: got exit code %d\n%s%s", code, out, errs)
			}
			s := c.serve(filepath.Join(dir, configName))
			send := func(key, role string) (stderr string, code int) {
				_, stderr, code = c.run("send", "-server", s.url, "-type", "hello", "-recipient", "u_1", "-key", key, "-wait", "25s",
					"-to", "email=ann@example.com", role, key+"@example.com")
				return stderr, code
			}
			if stderr, code := send("bob", "-bcc"); code != 0 {
				t.Fatalf("bcc: got exit code %d, %s", code, stderr)
			}
			want := []string{"ann@example.com", "bob@example.com"}
			if stderr, code := send("cy", "-cc"); provider == "ses" || provider == "mailgun" {
				want = []string{"ann@example.com", "ann@example.com", "bob@example.com", "cy@example.com"}
			} else if code == 0 || !strings.Contains(stderr, "to.email[1].role") {
				t.Errorf("cc: got exit code %d, %s", code, stderr)
			}
			var got []string
			for _, m := range sim.Inbox() {
				got = append(got, m.Address)
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("got emails to %v, want %v", got, want)
			}
			out := c.mustRun("reconcile", "-server", s.url, "-slack", "0s", "-exclusive", "-provider-log", filepath.Join(dir, simulate.LogName))
			if !strings.Contains(out, fmt.Sprintf("%d records", len(want))) {
				t.Errorf("reconcile printed\n%s", out)
			}
		})
	}
}

// writeHelloProject writes a configuration with the given channels, and one email type named hello.
func writeHelloProject(t *testing.T, dir, policy, channels string) {
	t.Helper()
	for name, text := range map[string]string{
		configName:                   fmt.Sprintf("listen: {http: %q}\n%s", anyPort, channels),
		"policies/hello.yaml":        policy,
		"templates/hello/email.yaml": "subject: Hello\ntext: Hello\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A bounce of an email that was sent through an HTTP API suppresses its address.
func TestEmailProviders_BounceSuppresses(t *testing.T) {
	t.Parallel()
	const account = `channels:
  email:
    main:
      provider: postmark
      api_key: "${SMTP_PASSWORD}"
      from: shop@example.com
      endpoint: %q
      allow_private: true
      receipt_secrets: [simulated-password]
`
	dir := t.TempDir()
	sim, err := simulate.Start(simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sim.Close() })
	writeHelloProject(t, dir, "order: claim_first\nexpires_after: 1h\nchannels: [{channel: email}]\n",
		fmt.Sprintf(account, sim.HTTPURL()))
	c := newCLI(t, map[string]string{"SMTP_PASSWORD": sim.Files().SMTPPassword})
	s := c.serve(filepath.Join(dir, configName))
	c.mustRun("send", "-server", s.url, "-type", "hello", "-recipient", "u_1", "-key", "k", "-wait", "25s", "-to", "email=ann@example.com")
	bounce := fmt.Sprintf(`{"RecordType": "Bounce", "Type": "HardBounce", "BouncedAt": %q, "Metadata": {"delivery": %q}}`,
		time.Now().UTC().Format(time.RFC3339), sim.Effects()[0].Delivery)
	curl := exec.CommandContext(t.Context(), "curl", "--fail-with-body", "--noproxy", "*", "-u", "user:simulated-password",
		"-d", bounce, s.url+"/v1/receipts/email.main")
	if out, err := curl.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out := c.mustRun("suppressions", "-server", s.url); !strings.Contains(out, "invalid_address") {
		t.Errorf("got the suppressions\n%s", out)
	}
}
