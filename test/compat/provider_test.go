//go:build compat

package compat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
)

// provider accepts webhooks, Web Push, SMS and email. Unlike the simulator, it does not verify
// signatures or encryption, because the stored ledgers were written with other keys.
type provider struct {
	web  *httptest.Server
	mail net.Listener

	mu        sync.Mutex
	sent      map[string]int    // by notification
	addresses []string          // of each accepted message
	emails    map[string]string // the latest, by address
	batches   []eventBatch      // without retries
}

// eventBatch is one request to the event webhook.
type eventBatch struct {
	ID     string // the webhook-id header
	Events []any
}

// invalidNumber is the phone number that the provider rejects.
const invalidNumber = "+15555550199"

func newProvider(t *testing.T) *provider {
	t.Helper()
	p := &provider{sent: map[string]int{}, emails: map[string]string{}}
	p.web = httptest.NewServer(http.HandlerFunc(p.serveHTTP))
	t.Cleanup(p.web.Close)
	var err error
	if p.mail, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &smtpSession{provider: p}, nil }))
	server.Domain = "localhost"
	go func() { _ = server.Serve(p.mail) }()
	t.Cleanup(func() { _ = server.Close() })
	return p
}

func (p *provider) recordMessage(delivery, address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addresses = append(p.addresses, address)
	if id, err := notifier.ParseDeliveryID(delivery); err == nil {
		p.sent[id.Notification.String()]++
	}
}

func (p *provider) recordEvents(batch eventBatch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(p.batches, func(b eventBatch) bool { return b.ID == batch.ID }) {
		p.batches = append(p.batches, batch)
	}
}

func (p *provider) eventBatches() []eventBatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.batches)
}

func (p *provider) receivedAddresses() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(slices.Values(p.addresses))
}

func (p *provider) email(address string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.emails[address]
}

func (p *provider) countMessages(notification string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[notification]
}

func (p *provider) receivedIDs() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.sent))
}

func (p *provider) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		http.NotFound(w, r) // lookups are not supported
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the request was truncated
	}
	if batch := (eventBatch{ID: r.Header.Get("webhook-id")}); r.URL.Path == "/events" && json.Unmarshal(body, &batch) == nil {
		p.recordEvents(batch)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	form, _ := url.ParseQuery(string(body)) // only an SMS is a form
	if form.Get("To") == invalidNumber {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"code": 21211, "message": "invalid number", "status": 400}`)
		return
	}
	p.recordMessage(r.Header.Get("X-Delivery"), cmp.Or(form.Get("To"), r.URL.Path))
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, `{"sid": "SM00000000000000000000000000000000", "status": "queued", "error_code": null}`)
}

type smtpSession struct {
	*provider
	to string
}

func (*smtpSession) Mail(string, *smtp.MailOptions) error { return nil }
func (*smtpSession) Reset()                               {}
func (*smtpSession) Logout() error                        { return nil }

func (s *smtpSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.to = to
	return nil
}

func (s *smtpSession) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	message, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.emails[s.to] = string(raw)
	s.mu.Unlock()
	s.recordMessage(message.Header.Get("X-Delivery"), s.to)
	return nil
}
