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

// SMSCustomers sends SMS to numbered customers, and posts their replies as Twilio does.
type SMSCustomers struct {
	*testing.T
	Sim *simulate.Server
}

// Install adds an SMS account and the type "text" to a stopped server.
func (c SMSCustomers) Install(s *Server) {
	c.Helper()
	f := c.Sim.Files()
	s.ReplaceInFile(c.T, ConfigName, "\n  webhook:", fmt.Sprintf("\n  sms:\n    main: {provider: twilio, account_sid: %s, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n  webhook:",
		f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, c.Sim.HTTPURL()))
	for name, text := range map[string]string{
		"policies/text.yaml":      "order: claim_first\nchannels: [{channel: sms, template: note}]\n",
		"templates/note/sms.yaml": "text: Sale\n",
	} {
		if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
			c.Fatal(err)
		}
	}
}

func (c SMSCustomers) Number(customer int) string {
	return AddressesFor(c.Sim, "sms", customer)["sms"][0]["number"]
}

// Reply posts a customer's reply. An empty sid stands for a new one.
func (c SMSCustomers) Reply(s *Server, customer int, text, sid string) {
	c.Helper()
	c.ReplyThrough("", s, customer, text, sid)
}

// ReplyThrough is like Reply, for a server with a public_url, which the signature covers.
func (c SMSCustomers) ReplyThrough(publicURL string, s *Server, customer int, text, sid string) {
	c.Helper()
	if err := c.PostReply(publicURL, s, customer, text, sid); err != nil {
		c.Fatalf("%s: %v", text, err)
	}
}

// PostReply is like ReplyThrough, but returns an error unless the reply was acknowledged.
func (c SMSCustomers) PostReply(publicURL string, s *Server, customer int, text, sid string) error {
	c.Helper()
	const path = "/v1/receipts/sms.main"
	if sid == "" {
		sid = rand.Text()
	}
	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {sid}, "From": {c.Number(customer)}, "To": {c.Sim.Files().TwilioFrom}, "Body": {text}}
	req, err := http.NewRequestWithContext(c.Context(), http.MethodPost, s.URL()+path, strings.NewReader(form.Encode()))
	if err != nil {
		c.Fatal(err)
	}
	req.Header.Set("X-Twilio-Signature", simulate.TwilioSignature(c.Sim.Files().TwilioAuthToken, publicURL+path, form))
	res, err := testkit.Client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("got %s", res.Status)
	}
	return nil
}

// WantSMS sends an SMS through each server, and checks in the provider's log whether it was sent.
func (c SMSCustomers) WantSMS(customer int, want bool, through ...*Server) {
	c.Helper()
	for _, s := range through {
		id := s.MustSend(Message{Key: rand.Text(), Type: "text", Recipient: "u", To: AddressesFor(c.Sim, "sms", customer)}, false)
		d := s.AwaitFinished([]string{id})[0].Deliveries[0]
		if got := slices.ContainsFunc(c.Sim.Effects(), func(e simulate.Entry) bool { return e.Delivery == d.ID.String() }); got != want {
			c.Errorf("customer %d: got sent %t (%s %s), want %t", customer, got, d.State, d.Reason, want)
		}
	}
}
