package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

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
			for name, text := range map[string]string{
				configName: fmt.Sprintf("listen: {http: %q}\nchannels: {email: {main: {provider: %s, %s, from: a@example.com, endpoint: %q, allow_private: true}}}\n",
					anyPort, provider, settings, sim.HTTPURL()),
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
