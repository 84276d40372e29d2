//go:build compat

package compat

import (
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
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

	mu   sync.Mutex
	sent map[string]int // by notification
}

func newProvider(t *testing.T) *provider {
	t.Helper()
	p := &provider{sent: map[string]int{}}
	p.web = httptest.NewServer(http.HandlerFunc(p.serveHTTP))
	t.Cleanup(p.web.Close)
	var err error
	if p.mail, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return smtpSession{p}, nil }))
	server.Domain = "localhost"
	go func() { _ = server.Serve(p.mail) }()
	t.Cleanup(func() { _ = server.Close() })
	return p
}

func (p *provider) recordDelivery(delivery string) {
	id, err := notifier.ParseDeliveryID(delivery)
	if err != nil {
		return // not a delivery
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent[id.Notification.String()]++
}

// countMessages returns how many messages arrived for a notification.
func (p *provider) countMessages(notification string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[notification]
}

// receivedIDs returns the IDs of all notifications that arrived.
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
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return // the request was truncated
	}
	p.recordDelivery(r.Header.Get("X-Delivery"))
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, `{"sid": "SM00000000000000000000000000000000", "status": "queued", "error_code": null}`)
}

type smtpSession struct{ *provider }

func (smtpSession) Mail(string, *smtp.MailOptions) error { return nil }
func (smtpSession) Rcpt(string, *smtp.RcptOptions) error { return nil }
func (smtpSession) Reset()                               {}
func (smtpSession) Logout() error                        { return nil }

func (m smtpSession) Data(r io.Reader) error {
	message, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, message.Body); err != nil {
		return err
	}
	m.recordDelivery(message.Header.Get("X-Delivery"))
	return nil
}
