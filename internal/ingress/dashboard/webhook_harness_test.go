package dashboard_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
)

// billing is a service that sends webhooks to a receiver, which returns 500 until it is repaired. The types "paid"
// and "refunded" are retried after hours, and "voided" gives up at once.
type billing struct {
	*running
	t        *testing.T
	receiver string
	repaired atomic.Bool

	mu  sync.Mutex
	ids []string
}

func startBilling(t *testing.T) *billing {
	t.Helper()
	s := &billing{t: t}
	receiver := httptest.NewServer(http.HandlerFunc(s.receive))
	t.Cleanup(receiver.Close)
	s.receiver = receiver.URL

	dir := t.TempDir()
	providers, text := startSimulator(t, dir)
	text += fmt.Sprintf("    customers: {secrets: {default: [%q]}, allow_private: true, breaker: {after: 1000}}\n", providers.Files().WebhookSecret)
	text += "api_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate") +
		apiKeyConfigLine("sam", supportKey, "support") +
		apiKeyConfigLine("shop", appKey, "send, read") +
		strings.Replace(apiKeyConfigLine("orders", ordersKey, "support"), "scopes", "types: [paid], scopes", 1) +
		strings.Replace(apiKeyConfigLine("bank", bankKey, "send, support"), "default", "bank", 1)
	const common = "order: send_first\nexpires_after: 72h\nchannels: [{channel: webhook, account: customers, template: invoice}]\n"
	s.running = &running{url: runService(t, loadProject(t, dir, config.FileName, fstest.MapFS{
		config.FileName:                  {Data: []byte(text)},
		"policies/paid.yaml":             {Data: []byte(common + "retry: {initial: 6h, max: 6h}\n")},
		"policies/refunded.yaml":         {Data: []byte(common + "retry: {initial: 6h, max: 6h}\n")},
		"policies/voided.yaml":           {Data: []byte(common + "retry: {max_unknown: 1}\n")},
		"templates/invoice/webhook.yaml": {Data: []byte("body: {invoice: in_42}\n")},
	}))}
	return s
}

func (s *billing) receive(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids = append(s.ids, r.Header.Get("webhook-id"))
	if !s.repaired.Load() {
		http.Error(w, `{"error": "database connection failed"}`, http.StatusInternalServerError)
	}
}

// receivedIDs returns the webhook-id of each request so far.
func (s *billing) receivedIDs() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ids)
}

// submit requests a webhook with an API key. more holds additional JSON fields.
func (s *billing) submit(key, typ, url, more string) (n notifier.Notification) {
	s.t.Helper()
	body := fmt.Sprintf(`{"type": %q, "key": %q, "recipient": "acme", "to": {"webhook": %q}%s}`, typ, rand.Text(), url, more)
	s.callAPI(s.t, key, http.MethodPost, "/v1/notifications", body, &n)
	return n
}

// send is like submit, but waits for the result of the first attempt.
func (s *billing) send(key, typ, url string) notifier.Notification {
	s.t.Helper()
	n := s.submit(key, typ, url, "")
	eventually(s.t, func() bool {
		s.callAPI(s.t, key, http.MethodGet, "/v1/notifications/"+n.ID.String(), "", &n)
		attempts := n.Deliveries[0].Attempts
		return len(attempts) > 0 && attempts[0].Outcome != ""
	}, func() string { return "the first attempt has finished" })
	return n
}
