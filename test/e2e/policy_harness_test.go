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

var bothOrders = [...]notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}

// quickRetries is the part of a policy that retries at once, with the default attempt limits.
const quickRetries = "description: For a test.\ndata: {text: {required: true}}\nexpires_after: 1h\n" +
	"retry: {initial: 50ms, factor: 2, max: 100ms}\n"

// outlastKills sets a policy's attempt limits for a test that kills a server in quick succession. Every kill
// can then interrupt the same delivery, whose eighth expired lease would otherwise end it.
func outlastKills(policy string, kills int) string {
	return strings.Replace(policy, "retry: {", fmt.Sprintf("retry: {max_attempts: %d, max_unknown: %[1]d, ", kills+1), 1)
}

// expireWithinCapWindow makes a policy's messages expire before an hourly cap has room again. A retry that finds the
// retry counter full then ends at once. With an expiry of an hour, it would wait for most of that hour if an earlier
// message had filled the counter. Use it if faults can interrupt several messages that share a cap.
func expireWithinCapWindow(policy string) string {
	return strings.Replace(policy, "expires_after: 1h", "expires_after: 30m", 1)
}

// routePolicy returns a policy that tries push and then the fallback channel.
func routePolicy(order notifier.Order, fallback string, giveUpAfter, pushTimeout time.Duration) string {
	return quickRetries + fmt.Sprintf("order: %s\nlease: 2m\nroute: first\nchannels:\n"+
		"  - {channel: apns, template: note, give_up_after: %s, send_timeout: %s}\n"+
		"  - {channel: %s, template: note, send_timeout: 1m}\n", order, giveUpAfter, pushTimeout, fallback)
}

// replaceInConfig replaces the first occurrence of old in an installation's configuration.
func replaceInConfig(t testing.TB, dir, old, replacement string) {
	t.Helper()
	name := filepath.Join(dir, configName)
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("find %q in %s: %v", old, name, err)
	}
	if err := os.WriteFile(name, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// addSMS adds a simulated SMS account and a template to an installation.
func addSMS(t *testing.T, dir string, sim *simulate.Server) {
	t.Helper()
	f := sim.Files()
	replaceInConfig(t, dir, "channels:\n", fmt.Sprintf("channels:\n  sms:\n    main: {provider: twilio, account_sid: %q, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n",
		f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, sim.HTTPURL()))
	if err := os.WriteFile(filepath.Join(dir, "templates", "note", "sms.yaml"), []byte("text: \"{{.text}}\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// messageTo returns a message of the given type for recipient number n.
func messageTo(sim *simulate.Server, typ, channel string, n int) message {
	return message{Key: fmt.Sprintf("k-%d", n), Type: typ, Recipient: fmt.Sprintf("u_%d", n), To: addressesFor(sim, channel, n), Data: map[string]string{"text": "hello"}}
}

// addressOf returns the address of recipient number n on a channel.
func addressOf(sim *simulate.Server, channel string, n int) string {
	return (&message{To: addressesFor(sim, channel, n)}).address()
}

// addresses returns the first address on each of the message's channels.
func (m *message) addresses() map[string]bool {
	all := map[string]bool{}
	for _, list := range m.To {
		for _, value := range list[0] {
			all[value] = true
		}
	}
	return all
}

// countEffects returns the number of requests that reached their recipient.
func countEffects(entries []simulate.Entry) (n int) {
	for i := range entries {
		if entries[i].TookEffect {
			n++
		}
	}
	return n
}
