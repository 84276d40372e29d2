package dashboard_test

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/examples"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/policy"
)

const (
	supportKey = "key-of-support"
	// ordersKey may access only order_shipped, and bankKey belongs to another tenant.
	ordersKey = "key-of-orders"
	bankKey   = "key-of-bank"
	// bankAppKey sends for the tenant of bankKey.
	bankAppKey = "key-of-bank-app"
)

// shop is a service with the example policies and templates, and the types "news" with an unsubscribe link,
// "overdue" with a cap that pauses, "statement" that may be resent to any address, and "pin" with a secret.
type shop struct {
	*running
	t         *testing.T
	providers *simulate.Server
	policies  *policy.Set
}

func startShop(t *testing.T) *shop {
	t.Helper()
	providers, p := loadShop(t)
	return &shop{&running{url: runService(t, p)}, t, providers, p.Policies}
}

// startShopNodes starts two nodes that share Postgres and the providers.
func startShopNodes(t *testing.T) (nodes []*shop) {
	t.Helper()
	providers, p := loadShop(t)
	p.LedgerFile = ""
	p.Ledger = servertest.SharedPostgres(t).Database(t)
	p.Claims = servertest.SharedRedis(t).URL()
	if _, err := service.Migrate(t.Context(), p.Settings, func(string) {}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		nodes = append(nodes, &shop{&running{url: runService(t, p)}, t, providers, p.Policies})
	}
	return nodes
}

func loadShop(t *testing.T) (*simulate.Server, *config.Project) {
	t.Helper()
	dir := t.TempDir()
	providers, text := startSimulator(t, dir)
	if err := os.CopyFS(dir, examples.Files()); err != nil {
		t.Fatal(err)
	}
	text += "\ntenants: {default: {events: {}}}\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate, events") +
		apiKeyConfigLine("sam", supportKey, "support") +
		strings.Replace(apiKeyConfigLine("orders", ordersKey, "support"), "scopes", "types: [order_shipped], scopes", 1) +
		strings.Replace(apiKeyConfigLine("bank", bankKey, "support"), "default", "bank", 1) +
		strings.Replace(apiKeyConfigLine("bank-app", bankAppKey, "send"), "default", "bank", 1)
	p := loadProject(t, dir, config.FileName, fstest.MapFS{
		config.FileName:                  {Data: []byte(text)},
		"policies/news.yaml":             {Data: []byte("order: claim_first\nchannels: [{channel: email}]\nunsubscribe: true\n")},
		"policies/overdue.yaml":          {Data: []byte("order: claim_first\nchannels: [{channel: email}]\ncaps: [{name: overdue, scope: tenant, limit: 3, window: 24h, then: pause}]\n")},
		"policies/statement.yaml":        {Data: []byte("order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\nresend: any_address\n")},
		"policies/pin.yaml":              {Data: []byte("order: claim_first\nchannels: [{channel: email}]\ndata: {pin: {filled: true, secret: true, example: '4711'}}\n")},
		"policies/signup_code.yaml":      {Data: []byte("order: send_first\nexpires_after: 2h\nchannels: [sms]\ndata: {code: {filled: true, code: true, example: '481516'}}\n")},
		"templates/signup_code/sms.yaml": {Data: []byte("text: Your code is {{.code}}\n")},
		"templates/statement/email.yaml": {Data: []byte("subject: Your statement\ntext: All is paid\n")},
		"templates/pin/email.yaml":       {Data: []byte("subject: Your PIN is {{.pin}}\ntext: Keep it safe\n")},
		"templates/overdue/email.yaml":   {Data: []byte("subject: Overdue\ntext: Please pay\n")},
		"templates/news/email.yaml":      {Data: []byte("subject: News\ntext: \"Unsubscribe: {{.unsubscribe_url}}\"\n")},
	})
	return providers, p
}

// enqueue sends a type's example data to an email address, without waiting for the result.
func (s *shop) enqueue(apiKey, typ, key string) (n notifier.Notification) {
	s.t.Helper()
	body, err := json.Marshal(map[string]any{"type": typ, "key": key, "recipient": key,
		"to": json.RawMessage(emailTo(key + "@example.com")), "data": s.policies.Policy(typ).Examples()})
	if err != nil {
		s.t.Fatal(err)
	}
	if status := s.callAPI(s.t, apiKey, http.MethodPost, "/v1/notifications", string(body), &n); status >= http.StatusMultipleChoices {
		s.t.Fatalf("%s: got status %d", key, status)
	}
	return n
}

// send sends a type's example data and waits for the result. to is the JSON object of addresses.
func (s *shop) send(typ, key, recipient, to string) (n notifier.Notification) {
	s.t.Helper()
	data := s.policies.Policy(typ).Examples()
	body, err := json.Marshal(map[string]any{"type": typ, "key": key, "recipient": recipient, "to": json.RawMessage(to), "data": data})
	if err != nil {
		s.t.Fatal(err)
	}
	eventually(s.t, func() bool {
		if status := s.callAPI(s.t, apiKey, http.MethodPost, "/v1/notifications", string(body), &n, "Prefer", "wait=5"); status >= http.StatusMultipleChoices {
			s.t.Fatalf("%s: got status %d", key, status)
		}
		return n.State.Finished()
	}, func() string { return key + " has finished" })
	return n
}

// bounce is like send, but the mail server rejects every mailbox as unknown.
func (s *shop) bounce(typ, key, recipient, to string) notifier.Notification {
	s.t.Helper()
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultDeadToken}})
	defer s.providers.SetFaults(nil)
	return s.send(typ, key, recipient, to)
}

func emailTo(address string) string { return `{"email": [{"address": "` + address + `"}]}` }
