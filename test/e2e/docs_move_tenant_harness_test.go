package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// tenantMove has two regions that share a simulator, and a terminal with the variables of regions.md. The home of the
// tenants "shop" and "bank" is eu.
type tenantMove struct {
	runbook
	sim    *simulate.Server
	sms    smsCustomers
	eu, us *server
	// euDatabase and usDatabase are the URLs of the ledgers.
	euDatabase, usDatabase string
	// publicURL leads to a server that discards the simulator's receipts.
	publicURL string
}

const tenantMoveReceiptSecret = "password-of-the-postmark-webhook"

func newTenantMove(t *testing.T) *tenantMove {
	t.Helper()
	m := &tenantMove{runbook: runbook{newHostTerminal(t)}, sim: startProviders(t), euDatabase: ledgerDatabase(t), usDatabase: ledgerDatabase(t)}
	m.sms = smsCustomers{t, m.sim}
	public := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(public.Close)
	m.publicURL = public.URL
	m.eu = m.startRegion("eu", m.euDatabase)
	m.us = m.startRegion("us", m.usDatabase)
	m.export("DEPLOY", absoluteRepoPath(t, "deploy"))
	m.export("FORMER_OWNER_URL", m.euDatabase)
	m.export("NEW_OWNER_URL", m.usDatabase)
	m.export("NOTIFIER_API_KEY", "everyday-key")
	return m
}

func (m *tenantMove) startRegion(name, database string) *server {
	const channels = "order: claim_first\nchannels: [{channel: email, template: note}, {channel: sms, template: note}, {channel: apns, template: note}]\n"
	const plain = channels + "data: {text: {required: true}}\nexpires_after: 24h\n"
	dir := writeInstallation(m.t, m.sim, 0, map[string]string{
		"news":     plain + "unsubscribe: true\n",
		"reminder": strings.ReplaceAll(plain, "note},", "note, give_up_after: 10m},") + "route: first\n",
		"daytime":  plain + `quiet_hours: {from: "22:00", to: "08:00", zone: UTC}` + "\n",
		"code":     channels + "data: {text: {filled: true, code: true}}\nexpires_after: 10m\nignore_unsubscribes: true\nignore_complaints: true\n",
	})
	s := newServer(m.t, testkit.Binary(m.t), nodeFolder(m.t, dir, database, servertest.NewRedis(m.t).URL()))
	m.sms.install(s)
	s.replaceInFile(m.t, configName, "tls: starttls,", "tls: starttls, receipt_provider: postmark, receipt_secrets: ["+tenantMoveReceiptSecret+"],")
	s.replaceInFile(m.t, configName, "channels:\n", tenantKeysConfig("shop", "bank")+"region: "+name+"\npublic_url: "+m.publicURL+`
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
tenants: {shop: {home: eu}, bank: {home: eu}}
channels:
`)
	s.start()
	return s
}

// changeHome restarts both regions with us as the home of "shop".
func (m *tenantMove) changeHome() {
	for _, s := range []*server{m.eu, m.us} {
		s.stop()
		s.replaceInFile(m.t, configName, "shop: {home: eu}", "shop: {home: us}")
		s.start()
	}
	m.export("FORMER_SERVER", m.eu.url())
}

// runWithKey runs a notifier command, whose arguments have no spaces, against a region.
func (m *tenantMove) runWithKey(key string, region *server, args string) string {
	m.t.Helper()
	return newCLI(m.t, map[string]string{"NOTIFIER_SERVER": region.url(), "NOTIFIER_API_KEY": key}).mustRun(strings.Fields(args)...)
}

func (m *tenantMove) runAsShop(region *server, args string) string {
	m.t.Helper()
	return m.runWithKey("key-of-shop", region, args)
}

func (m *tenantMove) post(target string, header http.Header, body string) {
	m.t.Helper()
	req, err := http.NewRequestWithContext(m.t.Context(), http.MethodPost, target, strings.NewReader(body))
	requireNoError(m.t, err)
	req.Header = header
	res, err := testkit.Client.Do(req)
	requireNoError(m.t, err)
	defer res.Body.Close()
	if res.StatusCode >= 300 {
		m.t.Fatalf("POST %s %s: got %s", target, body, res.Status)
	}
}

// send sends a message of "shop", and returns its finished delivery. to is the JSON of one channel's address.
func (m *tenantMove) send(region *server, typ, recipient, to string) notifier.DeliveryState {
	m.t.Helper()
	key := rand.Text()
	m.post(region.url()+"/v1/notifications", http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer key-of-shop"}, "Prefer": {"wait=10"}},
		fmt.Sprintf(`{"key": %q, "type": %q, "recipient": %q, "to": {%s}, "data": {"text": "123456"}}`, key, typ, recipient, to))
	var n notifier.Notification
	testkit.Eventually(m.t, "the delivery has finished", func() bool {
		requireNoError(m.t, json.Unmarshal([]byte(m.runAsShop(region, "status -json -key "+key)), &n))
		return n.Deliveries[0].State != notifier.StatePending && n.Deliveries[0].State != notifier.StateSending
	})
	return n.Deliveries[0]
}

// wantSubmitted sends every type to an address, and checks which of them appear in the provider's log.
func (m *tenantMove) wantSubmitted(region *server, recipient, to, want string) {
	m.t.Helper()
	var submitted []string
	for _, typ := range []string{"news", "reminder", "code"} {
		id := m.send(region, typ, recipient, to).ID.String()
		if slices.ContainsFunc(m.sim.Effects(), func(e simulate.Entry) bool { return e.Delivery == id }) {
			submitted = append(submitted, typ)
		}
	}
	if got := strings.Join(submitted, " "); got != want {
		m.t.Errorf("%s: the provider got %q, want %q", recipient, got, want)
	}
}

func (m *tenantMove) toEmail(name string) string { return `"email": "` + name + `@example.com"` }

func (m *tenantMove) toNumber(customer int) string { return `"sms": "` + m.sms.number(customer) + `"` }

// reportEmailEvent sends a newsletter from eu, and posts a Postmark event about it.
func (m *tenantMove) reportEmailEvent(name, fields string) {
	m.t.Helper()
	d := m.send(m.eu, "news", name, m.toEmail(name))
	const event = `{%s, "MessageID": %q, "Metadata": {"delivery": %[2]q}, "Email": %q, "Recipient": %[3]q, "BouncedAt": %q, "ChangedAt": %[4]q}`
	target := strings.Replace(m.eu.url(), "://", "://postmark:"+tenantMoveReceiptSecret+"@", 1) + "/v1/receipts/email.main"
	m.post(target, http.Header{"Content-Type": {"application/json"}}, fmt.Sprintf(event, fields, d.ID, name+"@example.com", time.Now().Format(time.RFC3339Nano)))
}

// reply posts a customer's SMS reply as Twilio does.
func (m *tenantMove) reply(region *server, customer int, text string) {
	m.t.Helper()
	const path = "/v1/receipts/sms.main"
	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {rand.Text()}, "From": {m.sms.number(customer)}, "To": {m.sim.Files().TwilioFrom}, "Body": {text}}
	signature := simulate.TwilioSignature(m.sim.Files().TwilioAuthToken, m.publicURL+path, form)
	m.post(region.url()+path, http.Header{"X-Twilio-Signature": {signature}}, form.Encode())
}

// sendUnsubscribeLink sends a newsletter from eu, and returns a function that uses its link.
func (m *tenantMove) sendUnsubscribeLink(name string) (unsubscribe func()) {
	m.t.Helper()
	m.send(m.eu, "news", name, m.toEmail(name))
	effects := m.sim.Effects()
	email := effects[slices.IndexFunc(effects, func(e simulate.Entry) bool { return e.Address == name+"@example.com" })]
	return func() {
		target := m.eu.url() + strings.TrimPrefix(email.Unsubscribe, m.publicURL)
		m.post(target, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, "List-Unsubscribe=One-Click")
	}
}
