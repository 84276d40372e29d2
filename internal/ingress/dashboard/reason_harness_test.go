package dashboard_test

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// appKey is an API key without the operate scope, so its cancellations have ReasonCaller.
const appKey = "key-of-an-application"

// reasonEnv is a service that can produce every reason.
type reasonEnv struct {
	*running
	providers *simulate.Server
	// dir holds the project, and config is the content of notifier.yaml.
	dir, config string

	mu   sync.Mutex
	sent map[notifier.Reason]*tracked
}

// tracked is a notification that a test has sent.
type tracked struct {
	by  *running
	id  string
	day string
}

// newReasonEnv starts the service on the ledger of a crashed process.
func newReasonEnv(t *testing.T) *reasonEnv {
	t.Helper()
	s := &reasonEnv{dir: t.TempDir(), sent: map[notifier.Reason]*tracked{}}
	s.providers, s.config = startSimulator(t, s.dir)
	for name, more := range map[string]string{
		"slow": "allow_private: true, max_per_second: 0.01", "broken": "allow_private: true, breaker: {after: 1, probe: 1h}",
		"pair": "allow_private: true, max_in_flight: 2, ca_file: " + s.providers.CAFile(),
		"late": "allow_private: true, max_in_flight: 256, breaker: {after: 1000}, ca_file: " + s.providers.CAFile(), "strict": "allow_private: false", "direct": "allow_private: true",
		"capped": "allow_private: true",
	} {
		s.config += fmt.Sprintf("    %s: {secrets: {default: [%q]}, %s}\n", name, s.providers.Files().WebhookSecret, more)
	}
	gateway, twilio := s.newStalledReceiver(t), s.providers.Files()
	failing := startFailingTwilio(t, http.StatusNotFound) // only a server error fails a live check
	for name, endpoint := range map[string]string{"late": gateway.URL, "down": startFailingTwilio(t, http.StatusInternalServerError), "failing": failing, "overloaded": failing} {
		s.config = strings.Replace(s.config, "  sms:\n", fmt.Sprintf("  sms:\n    %s: {provider: twilio, account_sid: %s, auth_token: %q, from: '+15555550100', endpoint: %q, "+
			"allow_private: true, max_in_flight: 256, breaker: {after: 1000, probe: 1m}, ca_file: %s}\n", name, twilio.TwilioAccountSID, twilio.TwilioAuthToken, endpoint, s.providers.CAFile()), 1)
	}
	s.config += "api_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate") + apiKeyConfigLine("shop", appKey, "send, read")
	s.config += "only: [sms, 'http://127.0.0.1:*', 'https://127.0.0.1:*']\n"
	files := fstest.MapFS{config.FileName: {Data: []byte(s.config)},
		"templates/note/webhook.yaml": {Data: []byte("body: {text: hello}\n")}, "templates/note/sms.yaml": {Data: []byte("text: hello\n")}}
	var faults []simulate.Fault
	for i := range reasonRows {
		r := &reasonRows[i]
		files["policies/"+string(r.reason)+".yaml"] = &fstest.MapFile{Data: []byte(r.policyFile())}
		if f := r.fault; f.Kind != "" {
			if f.Channel == "" {
				f.Channel, f.Address = "webhook", "/"+string(r.reason)
			}
			faults = append(faults, f)
		}
	}
	s.providers.SetFaults(faults)
	p := loadProject(t, s.dir, config.FileName, files)
	s.runEarlierProcesses(t, p, gateway)
	s.running = startService(t, p, service.Options{})
	for _, one := range s.sent {
		one.by = s.running
	}
	return s
}

// startFailingTwilio returns the URL of a server that fails every send, and responds to live checks and lookups with checkStatus.
func startFailingTwilio(t *testing.T, checkStatus int) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := checkStatus
		if r.Method == http.MethodPost {
			status = http.StatusInternalServerError
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// policyFile returns the policy for the test case's message type. Its delays outlast the test.
func (r *reasonRow) policyFile() string {
	text := "order: " + string(cmp.Or(r.order, notifier.OrderClaimFirst)) + "\n" + r.policy + "\n"
	for _, line := range []string{"channels: [{channel: webhook, template: note, account: " + cmp.Or(r.account, "out") + "}]", "retry: {initial: 1h}", "expires_after: 24h"} {
		if field, _, _ := strings.Cut(line, ":"); !strings.Contains("\n"+r.policy, "\n"+field+":") {
			text += line + "\n"
		}
	}
	return text
}

func (s *running) signIn(t *testing.T) *site {
	t.Helper()
	return s.signInWith(t, apiKey)
}

func (s *running) signInWith(t *testing.T, key string) *site {
	t.Helper()
	to, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	p := &site{httputil.NewSingleHostReverseProxy(to), map[string]string{}}
	p.submitForm(t, "/", "", url.Values{"key": {key}}).wantText(t, http.StatusOK)
	return p
}

// callAPI sends a request and decodes the response into out, unless out is nil.
func (s *running) callAPI(t *testing.T, key, method, path, body string, out any, headers ...string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+key)
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	if out == nil {
		return res.StatusCode
	}
	if res.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: got %s: %s", method, path, res.Status, data)
	}
	if err := json.Unmarshal(data, out); err != nil {
		t.Fatalf("%s %s: %v: %s", method, path, err, data)
	}
	return res.StatusCode
}

// message describes a notification to send. Empty fields get their defaults from the reasonRow.
type message struct {
	key, recipient, url string
	// number is a phone number to use instead of the url.
	number string
	// fallback is a phone number in addition to the url.
	fallback string
	// more holds additional JSON fields.
	more string
	// copies is the number of phone numbers. Zero means one.
	copies int
}

func (s *reasonEnv) requestBody(r *reasonRow, o message) string {
	at := cmp.Or(o.url, s.providers.HTTPURL()) + "/" + string(r.reason)
	to := fmt.Sprintf(`"webhook": [{"url": %q}`, at)
	if o.fallback != "" {
		to += fmt.Sprintf(`], "sms": [{"number": %q}`, o.fallback)
	}
	if o.number != "" {
		to = fmt.Sprintf(`"sms": [{"number": %q}`, o.number)
	}
	for i := 1; i < o.copies; i++ {
		to += fmt.Sprintf(`, {"number": "%s%02d"}`, o.number, i)
	}
	return fmt.Sprintf(`{"type": %q, "recipient": %q, "to": {%s]}%s}`, r.reason, cmp.Or(o.recipient, string(r.reason)), to, o.more)
}

func (s *reasonEnv) send(t *testing.T, by *running, r *reasonRow, o message) *tracked {
	t.Helper()
	var n notifier.Notification
	by.callAPI(t, apiKey, http.MethodPost, "/v1/notifications", s.requestBody(r, o), &n, "Idempotency-Key", cmp.Or(o.key, string(r.reason)))
	one := &tracked{by, n.ID.String(), n.AcceptedAt.UTC().Format(time.DateOnly)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent[r.reason] = one
	return one
}

func (s *reasonEnv) latestNotification(r *reasonRow) *tracked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[r.reason]
}

// waitUntil waits until the notification's first delivery satisfies ok.
func (n *tracked) waitUntil(t *testing.T, what string, ok func(*notifier.DeliveryState) bool) {
	t.Helper()
	var now notifier.Notification
	eventually(t, func() bool {
		now = notifier.Notification{}
		n.by.callAPI(t, apiKey, http.MethodGet, "/v1/notifications/"+n.id, "", &now)
		return ok(&now.Deliveries[0])
	}, func() string { return fmt.Sprintf("%s: %+v", what, now) })
}

// waitTimeout is generous, because its only purpose is to detect a hung test.
const waitTimeout = time.Minute

func eventually(t *testing.T, ok func() bool, describe func() string) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for timeout := time.After(waitTimeout); !ok(); {
		select {
		case <-tick.C:
		case <-timeout:
			t.Fatalf("timed out after %s: %s", waitTimeout, describe())
		}
	}
}

// stalledReceiver blocks TLS handshakes, which holds an attempt between its permit and the final
// pre-send check.
type stalledReceiver struct {
	*httptest.Server
	waiting atomic.Int32
	// open unblocks all handshakes.
	open func()
}

func (s *reasonEnv) newStalledReceiver(t *testing.T) *stalledReceiver {
	t.Helper()
	files := s.providers.Files()
	cert, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	opened := make(chan struct{})
	l := &stalledReceiver{Server: httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})), open: sync.OnceFunc(func() { close(opened) })}
	l.Config.ErrorLog = log.New(io.Discard, "", 0)
	l.TLS = &tls.Config{Certificates: []tls.Certificate{cert}, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		l.waiting.Add(1)
		<-opened
		return nil, nil
	}}
	l.StartTLS()
	t.Cleanup(l.Close)
	t.Cleanup(l.open)
	return l
}
