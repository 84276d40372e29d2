package manual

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
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// tenantMove has two regions that share a simulator, and a terminal with the variables of regions.md. The home of the
// tenants "shop" and "bank" is eu.
type tenantMove struct {
	runbook
	sim    *simulate.Server
	sms    e2e.SMSCustomers
	eu, us *e2e.Server
	// euDatabase and usDatabase are the URLs of the ledgers.
	euDatabase, usDatabase string
	// publicURL leads to a server that discards the simulator's receipts.
	publicURL string
}

const tenantMoveReceiptSecret = "password-of-the-postmark-webhook"

func newTenantMove(t *testing.T) *tenantMove {
	t.Helper()
	m := &tenantMove{runbook: runbook{newHostTerminal(t)}, sim: e2e.StartProviders(t), euDatabase: e2e.LedgerDatabase(t), usDatabase: e2e.LedgerDatabase(t)}
	m.sms = e2e.SMSCustomers{T: t, Sim: m.sim}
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

func (m *tenantMove) startRegion(name, database string) *e2e.Server {
	const channels = "order: claim_first\nchannels: [{channel: email, template: note}, {channel: sms, template: note}, {channel: apns, template: note}]\n"
	const plain = channels + "data: {text: {required: true}}\nexpires_after: 24h\n"
	dir := e2e.WriteInstallation(m.t, m.sim, 0, map[string]string{
		"news":     plain + "unsubscribe: true\n",
		"reminder": strings.ReplaceAll(plain, "note},", "note, give_up_after: 10m},") + "route: first\n",
		"daytime":  plain + `quiet_hours: {from: "22:00", to: "08:00", zone: UTC}` + "\n",
		"code":     channels + "data: {text: {filled: true, code: true}}\nexpires_after: 10m\nignore_unsubscribes: true\nignore_complaints: true\n",
	})
	s := e2e.NewServer(m.t, testkit.Binary(m.t), e2e.NodeFolder(m.t, dir, database, servertest.NewRedis(m.t).URL()))
	m.sms.Install(s)
	s.ReplaceInFile(m.t, e2e.ConfigName, "tls: starttls,", "tls: starttls, receipt_provider: postmark, receipt_secrets: ["+tenantMoveReceiptSecret+"],")
	s.ReplaceInFile(m.t, e2e.ConfigName, "channels:\n", tenantKeysConfig("shop", "bank")+"region: "+name+"\npublic_url: "+m.publicURL+`
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
tenants: {shop: {home: eu}, bank: {home: eu}}
channels:
`)
	s.Start()
	return s
}

// changeHome restarts both regions with us as the home of "shop".
func (m *tenantMove) changeHome() {
	for _, s := range []*e2e.Server{m.eu, m.us} {
		s.Stop()
		s.ReplaceInFile(m.t, e2e.ConfigName, "shop: {home: eu}", "shop: {home: us}")
		s.Start()
	}
	m.export("FORMER_SERVER", m.eu.URL())
}

// runWithKey runs a notifier command, whose arguments have no spaces, against a region.
func (m *tenantMove) runWithKey(key string, region *e2e.Server, args string) string {
	m.t.Helper()
	return e2e.NewCLI(m.t, map[string]string{"NOTIFIER_SERVER": region.URL(), "NOTIFIER_API_KEY": key}).MustRun(strings.Fields(args)...)
}

func (m *tenantMove) runAsShop(region *e2e.Server, args string) string {
	m.t.Helper()
	return m.runWithKey("key-of-shop", region, args)
}

func (m *tenantMove) post(target string, header http.Header, body string) {
	m.t.Helper()
	req, err := http.NewRequestWithContext(m.t.Context(), http.MethodPost, target, strings.NewReader(body))
	e2e.RequireNoError(m.t, err)
	req.Header = header
	res, err := testkit.Client.Do(req)
	e2e.RequireNoError(m.t, err)
	defer res.Body.Close()
	if res.StatusCode >= 300 {
		m.t.Fatalf("POST %s %s: got %s", target, body, res.Status)
	}
}

// send sends a message of "shop", and returns its finished delivery. to is the JSON of one channel's address.
func (m *tenantMove) send(region *e2e.Server, typ, recipient, to string) notifier.DeliveryState {
	m.t.Helper()
	key := rand.Text()
	m.post(region.URL()+"/v1/notifications", http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer key-of-shop"}, "Prefer": {"wait=10"}},
		fmt.Sprintf(`{"key": %q, "type": %q, "recipient": %q, "to": {%s}, "data": {"text": "123456"}}`, key, typ, recipient, to))
	var n notifier.Notification
	testkit.Eventually(m.t, "the delivery has finished", func() bool {
		e2e.RequireNoError(m.t, json.Unmarshal([]byte(m.runAsShop(region, "status -json -key "+key)), &n))
		return n.Deliveries[0].State != notifier.StatePending && n.Deliveries[0].State != notifier.StateSending
	})
	return n.Deliveries[0]
}

// wantSubmitted sends every type to an address, and checks which of them appear in the provider's log.
func (m *tenantMove) wantSubmitted(region *e2e.Server, recipient, to, want string) {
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

func (m *tenantMove) toNumber(customer int) string { return `"sms": "` + m.sms.Number(customer) + `"` }

// reportEmailEvent sends a newsletter from eu, and posts a Postmark event about it.
func (m *tenantMove) reportEmailEvent(name, fields string) {
	m.t.Helper()
	d := m.send(m.eu, "news", name, m.toEmail(name))
	const event = `{%s, "MessageID": %q, "Metadata": {"delivery": %[2]q}, "Email": %q, "Recipient": %[3]q, "BouncedAt": %q, "ChangedAt": %[4]q}`
	target := strings.Replace(m.eu.URL(), "://", "://postmark:"+tenantMoveReceiptSecret+"@", 1) + "/v1/receipts/email.main"
	m.post(target, http.Header{"Content-Type": {"application/json"}}, fmt.Sprintf(event, fields, d.ID, name+"@example.com", time.Now().Format(time.RFC3339Nano)))
}

// reply posts a customer's SMS reply as Twilio does.
func (m *tenantMove) reply(region *e2e.Server, customer int, text string) {
	m.t.Helper()
	const path = "/v1/receipts/sms.main"
	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {rand.Text()}, "From": {m.sms.Number(customer)}, "To": {m.sim.Files().TwilioFrom}, "Body": {text}}
	signature := simulate.TwilioSignature(m.sim.Files().TwilioAuthToken, m.publicURL+path, form)
	m.post(region.URL()+path, http.Header{"X-Twilio-Signature": {signature}}, form.Encode())
}

// sendUnsubscribeLink sends a newsletter from eu, and returns a function that uses its link.
func (m *tenantMove) sendUnsubscribeLink(name string) (unsubscribe func()) {
	m.t.Helper()
	m.send(m.eu, "news", name, m.toEmail(name))
	effects := m.sim.Effects()
	email := effects[slices.IndexFunc(effects, func(e simulate.Entry) bool { return e.Address == name+"@example.com" })]
	return func() {
		target := m.eu.URL() + strings.TrimPrefix(email.Unsubscribe, m.publicURL)
		m.post(target, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, "List-Unsubscribe=One-Click")
	}
}
