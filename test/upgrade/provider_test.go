//go:build compat

package upgrade

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
)

// provider accepts webhooks, Web Push, APNs, FCM, Expo, SMS and email. Unlike the simulator, it does not verify
// signatures or encryption, because the stored ledgers were written with other keys.
type provider struct {
	web    *httptest.Server
	push   *httptest.Server // APNs and FCM require HTTP/2 over TLS
	mail   net.Listener
	signer *eventSigner

	mu        sync.Mutex
	sent      map[string]int            // by notification
	addresses []string                  // of each accepted message, and of each push to an invalid address
	emails    map[string]string         // the latest, by address
	texts     map[string]string         // the latest SMS, by number
	webhooks  map[string]webhookRequest // the latest, by path
	pushes    map[string]map[string]any // the latest to APNs or Expo, by token
	batches   []eventBatch              // without retries
}

// webhookRequest is one request to a webhook receiver.
type webhookRequest struct {
	header  http.Header
	body    []byte
	content any // the decoded body
}

// eventBatch is one request to the event webhook.
type eventBatch struct {
	ID     string // the webhook-id header
	Events []any
}

// The provider rejects this phone number, and the push addresses with this suffix.
const (
	invalidNumber = "+15555550199"
	invalidSuffix = "_gone"
)

// newProvider starts a provider with the certificate in dir, and makes it the token endpoint of the FCM account there.
func newProvider(t *testing.T, dir string) *provider {
	t.Helper()
	p := &provider{
		sent:     map[string]int{},
		emails:   map[string]string{},
		texts:    map[string]string{},
		webhooks: map[string]webhookRequest{},
		pushes:   map[string]map[string]any{},
	}
	p.signer = newEventSigner(t, dir)
	p.web = httptest.NewServer(http.HandlerFunc(p.serveHTTP))
	t.Cleanup(p.web.Close)
	certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.pem"), filepath.Join(dir, "server-key.pem"))
	must(t, err)
	routes := http.NewServeMux()
	routes.HandleFunc("/3/device/{token}", p.serveAPNs)
	routes.HandleFunc("/--/api/v2/push/send", p.serveExpo)
	routes.HandleFunc("/token", p.serveFCM)
	routes.HandleFunc("/v1/projects/", p.serveFCM)
	p.push = httptest.NewUnstartedServer(routes)
	p.push.EnableHTTP2, p.push.TLS = true, &tls.Config{Certificates: []tls.Certificate{certificate}}
	p.push.StartTLS()
	t.Cleanup(p.push.Close)
	setTokenURI(t, filepath.Join(dir, "service-account.json"), p.push.URL+"/token")
	if p.mail, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &smtpSession{provider: p}, nil }))
	server.Domain = "localhost"
	go func() { _ = server.Serve(p.mail) }()
	t.Cleanup(func() { _ = server.Close() })
	return p
}

func setTokenURI(t *testing.T, file, uri string) {
	t.Helper()
	b, err := os.ReadFile(file)
	must(t, err)
	var account map[string]string
	must(t, json.Unmarshal(b, &account))
	account["token_uri"] = uri
	b, err = json.Marshal(account)
	must(t, err)
	must(t, os.WriteFile(file, b, 0o600))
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

func (p *provider) sms(number string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.texts[number]
}

// webhook returns the id, key and body of the latest request to a path.
func (p *provider) webhook(path string) map[string]any {
	r := p.latestWebhook(path)
	return map[string]any{"id": r.header.Get("webhook-id"), "key": r.header.Get("Idempotency-Key"), "body": r.content}
}

func (p *provider) latestWebhook(path string) webhookRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.webhooks[path]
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
	if form.Has("To") {
		p.mu.Lock()
		p.texts[form.Get("To")] = form.Get("Body")
		p.mu.Unlock()
	}
	if content := any(nil); json.Unmarshal(body, &content) == nil {
		p.mu.Lock()
		p.webhooks[r.URL.Path] = webhookRequest{header: r.Header, body: body, content: content}
		p.mu.Unlock()
	}
	p.recordMessage(r.Header.Get("X-Delivery"), cmp.Or(form.Get("To"), r.URL.Path))
	if strings.HasSuffix(r.URL.Path, invalidSuffix) {
		w.WriteHeader(http.StatusGone)
		return
	}
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, `{"sid": "SM00000000000000000000000000000000", "status": "queued", "error_code": null}`)
}

func (p *provider) serveFCM(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path == "/token" {
		_, _ = io.WriteString(w, `{"access_token": "test", "token_type": "Bearer", "expires_in": 3600}`)
		return
	}
	var body struct {
		Message      struct{ Token string }
		ValidateOnly bool `json:"validate_only"`
	}
	if json.NewDecoder(r.Body).Decode(&body) != nil {
		return // the request was truncated
	}
	if body.ValidateOnly { // a live check
		http.Error(w, `{"error": {"code": 400, "status": "INVALID_ARGUMENT"}}`, http.StatusBadRequest)
		return
	}
	_, name, _ := strings.Cut(body.Message.Token, ":APA91b_")
	p.recordMessage(r.Header.Get("X-Delivery"), "fcm:"+name)
	if strings.HasSuffix(name, invalidSuffix) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error": {"code": 404, "status": "NOT_FOUND",
			"details": [{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": "UNREGISTERED"}]}}`)
		return
	}
	_, _ = io.WriteString(w, `{"name": "projects/simulated/messages/1"}`)
}

// decodeParts returns the parts of a multipart email by media type.
func decodeParts(t *testing.T, email string) map[string]string {
	t.Helper()
	message, err := mail.ReadMessage(strings.NewReader(email))
	must(t, err)
	_, params, err := mime.ParseMediaType(message.Header.Get("Content-Type"))
	must(t, err)
	parts := map[string]string{}
	for r := multipart.NewReader(message.Body, params["boundary"]); ; {
		part, err := r.NextPart() // it decodes quoted-printable
		if errors.Is(err, io.EOF) {
			return parts
		}
		must(t, err)
		var body io.Reader = part
		if part.Header.Get("Content-Transfer-Encoding") == "base64" {
			body = base64.NewDecoder(base64.StdEncoding, part)
		}
		b, err := io.ReadAll(body)
		must(t, err)
		mediaType, _, _ := strings.Cut(part.Header.Get("Content-Type"), ";")
		parts[mediaType] = string(b)
	}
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
