package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

var BothOrders = [...]notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}

// QuickRetries is the part of a policy that retries at once, with the default attempt limits.
const QuickRetries = "description: For a test.\ndata: {text: {required: true}}\nexpires_after: 1h\n" +
	"retry: {initial: 50ms, factor: 2, max: 100ms}\n"

// OutlastKills sets a policy's attempt limits for a test that kills a server in quick succession. Every kill
// can then interrupt the same delivery, whose eighth expired lease would otherwise end it.
func OutlastKills(policy string, kills int) string {
	return strings.Replace(policy, "retry: {", fmt.Sprintf("retry: {max_attempts: %d, max_unknown: %[1]d, ", kills+1), 1)
}

// ExpireWithinCapWindow makes a policy's messages expire before an hourly cap has room again. A retry that finds the
// retry counter full then ends at once. With an expiry of an hour, it would wait for most of that hour if an earlier
// message had filled the counter. Use it if faults can interrupt several messages that share a cap.
func ExpireWithinCapWindow(policy string) string {
	return strings.Replace(policy, "expires_after: 1h", "expires_after: 30m", 1)
}

// RoutePolicy returns a policy that tries push and then the fallback channel.
func RoutePolicy(order notifier.Order, fallback string, giveUpAfter, pushTimeout time.Duration) string {
	return QuickRetries + fmt.Sprintf("order: %s\nlease: 2m\nroute: first\nchannels:\n"+
		"  - {channel: apns, template: note, give_up_after: %s, send_timeout: %s}\n"+
		"  - {channel: %s, template: note, send_timeout: 1m}\n", order, giveUpAfter, pushTimeout, fallback)
}

// ReplaceInConfig replaces the first occurrence of old in an installation's configuration.
func ReplaceInConfig(t testing.TB, dir, old, replacement string) {
	t.Helper()
	name := filepath.Join(dir, ConfigName)
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("find %q in %s: %v", old, name, err)
	}
	if err := os.WriteFile(name, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// AddSMS adds a simulated SMS account and a template to an installation.
func AddSMS(t *testing.T, dir string, sim *simulate.Server) {
	t.Helper()
	f := sim.Files()
	ReplaceInConfig(t, dir, "channels:\n", fmt.Sprintf("channels:\n  sms:\n    main: {provider: twilio, account_sid: %q, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n",
		f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, sim.HTTPURL()))
	if err := os.WriteFile(filepath.Join(dir, "templates", "note", "sms.yaml"), []byte("text: \"{{.text}}\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// MessageTo returns a message of the given type for recipient number n.
func MessageTo(sim *simulate.Server, typ, channel string, n int) Message {
	return Message{Key: fmt.Sprintf("k-%d", n), Type: typ, Recipient: fmt.Sprintf("u_%d", n), To: AddressesFor(sim, channel, n), Data: map[string]string{"text": "hello"}}
}

// AddressOf returns the address of recipient number n on a channel.
func AddressOf(sim *simulate.Server, channel string, n int) string {
	return (&Message{To: AddressesFor(sim, channel, n)}).Address()
}

// Addresses returns the first address on each of the message's channels.
func (m *Message) Addresses() map[string]bool {
	all := map[string]bool{}
	for _, list := range m.To {
		for _, value := range list[0] {
			all[value] = true
		}
	}
	return all
}

// CountEffects returns the number of requests that reached their recipient.
func CountEffects(entries []simulate.Entry) (n int) {
	for i := range entries {
		if entries[i].TookEffect {
			n++
		}
	}
	return n
}

// EventWebhookYAML returns the YAML for a tenant's "events" setting, which pushes events to url.
func EventWebhookYAML(url string, sim *simulate.Server) string {
	return fmt.Sprintf("{url: %q, secret: %q, allow_private: true}", url, sim.Files().WebhookSecret)
}
