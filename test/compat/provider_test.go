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

// provider takes every webhook, web push, text message and mail, whatever keys
// they are signed with: the ledgers that are opened here have keys of their own.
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
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return mailbox{p}, nil }))
	server.Domain = "localhost"
	go func() { _ = server.Serve(p.mail) }() // it ends by Close
	t.Cleanup(func() { _ = server.Close() })
	return p
}

// took notes a message by its delivery.
func (p *provider) took(delivery string) {
	id, err := notifier.ParseDeliveryID(delivery)
	if err != nil {
		return // of no delivery
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent[id.Notification.String()]++
}

// times returns how many messages of a notification came.
func (p *provider) times(notification string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[notification]
}

// received returns the IDs of all notifications that arrived.
func (p *provider) received() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.sent))
}

func (p *provider) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		http.NotFound(w, r) // nobody can be asked
		return
	}
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return // it did not arrive whole
	}
	p.took(r.Header.Get("X-Delivery"))
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, `{"sid": "SM00000000000000000000000000000000", "status": "queued", "error_code": null}`)
}

// mailbox is one connection of a mail server.
type mailbox struct{ *provider }

func (mailbox) Mail(string, *smtp.MailOptions) error { return nil }
func (mailbox) Rcpt(string, *smtp.RcptOptions) error { return nil }
func (mailbox) Reset()                               {}
func (mailbox) Logout() error                        { return nil }

func (m mailbox) Data(r io.Reader) error {
	message, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, message.Body); err != nil {
		return err
	}
	m.took(message.Header.Get("X-Delivery"))
	return nil
}
