package e2e

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// smsCustomers sends SMS to numbered customers, and posts their replies as Twilio does.
type smsCustomers struct {
	*testing.T
	sim *simulate.Server
}

// install adds an SMS account and the type "text" to a stopped server.
func (c smsCustomers) install(s *server) {
	c.Helper()
	f := c.sim.Files()
	s.replaceInFile(c.T, configName, "\n  webhook:", fmt.Sprintf("\n  sms:\n    main: {provider: twilio, account_sid: %s, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n  webhook:",
		f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, c.sim.HTTPURL()))
	for name, text := range map[string]string{
		"policies/text.yaml":      "order: claim_first\nchannels: [{channel: sms, template: note}]\n",
		"templates/note/sms.yaml": "text: Sale\n",
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			c.Fatal(err)
		}
	}
}

func (c smsCustomers) number(customer int) string {
	return addressesFor(c.sim, "sms", customer)["sms"][0]["number"]
}

// reply posts a customer's reply. An empty sid stands for a new one.
func (c smsCustomers) reply(s *server, customer int, text, sid string) {
	c.Helper()
	c.replyThrough("", s, customer, text, sid)
}

// replyThrough is reply for a server with a public_url, which the signature covers.
func (c smsCustomers) replyThrough(publicURL string, s *server, customer int, text, sid string) {
	c.Helper()
	const path = "/v1/receipts/sms.main"
	if sid == "" {
		sid = rand.Text()
	}
	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {sid}, "From": {c.number(customer)}, "To": {c.sim.Files().TwilioFrom}, "Body": {text}}
	req, err := http.NewRequestWithContext(c.Context(), http.MethodPost, s.url()+path, strings.NewReader(form.Encode()))
	if err != nil {
		c.Fatal(err)
	}
	req.Header.Set("X-Twilio-Signature", simulate.TwilioSignature(c.sim.Files().TwilioAuthToken, publicURL+path, form))
	res, err := testkit.Client.Do(req)
	if err != nil {
		c.Fatal(err)
	}
	if res.Body.Close(); res.StatusCode != http.StatusOK {
		c.Fatalf("%s: got %s", text, res.Status)
	}
}

// wantSMS sends an SMS through each server, and checks in the provider's log whether it was sent.
func (c smsCustomers) wantSMS(customer int, want bool, through ...*server) {
	c.Helper()
	for _, s := range through {
		id := s.mustSend(message{Key: rand.Text(), Type: "text", Recipient: "u", To: addressesFor(c.sim, "sms", customer)}, false)
		d := s.awaitFinished([]string{id})[0].Deliveries[0]
		if got := slices.ContainsFunc(c.sim.Effects(), func(e simulate.Entry) bool { return e.Delivery == d.ID.String() }); got != want {
			c.Errorf("customer %d: got sent %t (%s %s), want %t", customer, got, d.State, d.Reason, want)
		}
	}
}

// Acknowledged replies survive a crash and the move to Postgres, even without a stored SMS.
func TestMove_KeepsOptOuts(t *testing.T) {
	t.Parallel()
	m := newMove(t)
	c := smsCustomers{t, m.sim}
	c.install(m.old)
	c.install(m.node)
	m.old.start()
	c.reply(m.old, 1, "STOP", "")
	c.reply(m.old, 2, "STOP", "SM2")
	c.reply(m.old, 2, "START", "")
	c.reply(m.old, 3, "STOP", "")
	m.old.kill()
	m.old.start()
	c.wantSMS(3, false, m.old)
	m.old.stop()
	if out, err := m.command().CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	m.node.start()
	c.reply(m.node, 2, "STOP", "SM2")
	c.reply(m.node, 3, "START", "")
	for customer, sent := range map[int]bool{1: false, 2: true, 3: true} {
		c.wantSMS(customer, sent, m.node)
	}
}
