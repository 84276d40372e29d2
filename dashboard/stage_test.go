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
	"github.com/notifier/notifier/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// appKey is that of an application: what it cancels was not cancelled by a person.
const appKey = "key-of-an-application"

// stage is a service on which every reason comes about, with all that it takes.
type stage struct {
	*running
	providers *simulate.Server
	// dir has the files of the installation, and config is what notifier.yaml says.
	dir, config string

	mu   sync.Mutex
	sent map[notifier.Reason]*sent
}

// sent is the last notification of a row.
type sent struct {
	by  *running
	id  string
	day string
}

// newStage starts the service, after an earlier process that died.
func newStage(t *testing.T) *stage {
	t.Helper()
	s := &stage{dir: t.TempDir(), sent: map[notifier.Reason]*sent{}}
	s.providers, s.config = simulated(t, s.dir)
	for name, more := range map[string]string{
		"slow": "allow_private: true, max_per_second: 0.01", "broken": "allow_private: true, breaker: {after: 1, probe: 1h}",
		"pair": "allow_private: true, max_in_flight: 2, ca_file: " + s.providers.CAFile(),
		"late": "allow_private: true, max_in_flight: 256, breaker: {after: 1000}, ca_file: " + s.providers.CAFile(), "strict": "allow_private: false", "direct": "allow_private: true",
	} {
		s.config += fmt.Sprintf("    %s: {secrets: {default: [%q]}, %s}\n", name, s.providers.Files().WebhookSecret, more)
	}
	s.config += "api_keys:\n" + keyLine("on-call", apiKey, "send, read, operate") + keyLine("shop", appKey, "send, read")
	s.config += "only: [sms, 'http://127.0.0.1:*', 'https://127.0.0.1:*']\n"
	files := fstest.MapFS{config.FileName: {Data: []byte(s.config)},
		"templates/note/webhook.yaml": {Data: []byte("body: {text: hello}\n")}, "templates/note/sms.yaml": {Data: []byte("text: hello\n")}}
	var faults []simulate.Fault
	for i := range reasonRows {
		r := &reasonRows[i]
		files["policies/"+string(r.reason)+".yaml"] = &fstest.MapFile{Data: []byte(r.typeFile())}
		if f := r.fault; f.Kind != "" {
			if f.Channel == "" {
				f.Channel, f.Address = "webhook", "/"+string(r.reason)
			}
			faults = append(faults, f)
		}
	}
	s.providers.SetFaults(faults)
	p := load(t, s.dir, config.FileName, files)
	s.earlier(t, p)
	s.running = begin(t, p, service.Options{})
	for _, one := range s.sent {
		one.by = s.running
	}
	return s
}

// typeFile is the policy of the row's type. What waits does so for longer than a test.
func (r *reasonRow) typeFile() string {
	text := "order: " + string(cmp.Or(r.order, notifier.OrderClaimFirst)) + "\n" + r.policy + "\n"
	for _, line := range []string{"channels: [{channel: webhook, template: note, account: " + cmp.Or(r.account, "out") + "}]", "retry: {initial: 1h}", "expires_after: 24h"} {
		if field, _, _ := strings.Cut(line, ":"); !strings.HasPrefix(r.policy, field+":") {
			text += line + "\n"
		}
	}
	return text
}

// person is somebody who has signed in.
func (s *running) person(t *testing.T) *site {
	t.Helper()
	to, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	p := &site{httputil.NewSingleHostReverseProxy(to), map[string]string{}}
	p.send(t, "/", "", url.Values{"key": {apiKey}}).wantText(t, http.StatusOK)
	return p
}

// ask asks the API, and reads the answer into out if that is not nil.
func (s *running) ask(t *testing.T, key, method, path, body string, out any, headers ...string) int {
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
	said, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	if out == nil {
		return res.StatusCode
	}
	if res.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: got %s: %s", method, path, res.Status, said)
	}
	if err := json.Unmarshal(said, out); err != nil {
		t.Fatalf("%s %s: %v: %s", method, path, err, said)
	}
	return res.StatusCode
}

// order is a notification to be sent. What is empty follows from the row.
type order struct {
	key, recipient, url string
	// number is that of a telephone, in place of the url.
	number string
	// fallback is a phone number in addition to the url.
	fallback string
	// more are further fields of the request.
	more string
	// copies is to how many addresses it goes; 0: one.
	copies int
}

// request is the order as the API takes it.
func (s *stage) request(r *reasonRow, o order) string {
	at := cmp.Or(o.url, s.providers.HTTPURL()) + "/" + string(r.reason)
	to := fmt.Sprintf(`"webhook": [{"url": %q}`, at)
	for i := 1; i < o.copies; i++ {
		to += fmt.Sprintf(`, {"url": "%s/%d"}`, at, i)
	}
	if o.fallback != "" {
		to += fmt.Sprintf(`], "sms": [{"number": %q}`, o.fallback)
	}
	if o.number != "" {
		to = fmt.Sprintf(`"sms": [{"number": %q}`, o.number)
	}
	return fmt.Sprintf(`{"type": %q, "recipient": %q, "to": {%s]}%s}`, r.reason, cmp.Or(o.recipient, string(r.reason)), to, o.more)
}

// send has a notification of the row sent by a service.
func (s *stage) send(t *testing.T, by *running, r *reasonRow, o order) *sent {
	t.Helper()
	var n notifier.Notification
	by.ask(t, apiKey, http.MethodPost, "/v1/notifications", s.request(r, o), &n, "Idempotency-Key", cmp.Or(o.key, string(r.reason)))
	one := &sent{by, n.ID.String(), n.AcceptedAt.UTC().Format(time.DateOnly)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent[r.reason] = one
	return one
}

// sentFor is the last notification of a row.
func (s *stage) sentFor(r *reasonRow) *sent {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[r.reason]
}

// until waits for what the API says of a notification.
func (n *sent) until(t *testing.T, what string, ok func(*notifier.DeliveryState) bool) {
	t.Helper()
	var now notifier.Notification
	eventually(t, func() bool {
		now = notifier.Notification{}
		n.by.ask(t, apiKey, http.MethodGet, "/v1/notifications/"+n.id, "", &now)
		return ok(&now.Deliveries[0])
	}, func() string { return fmt.Sprintf("%s: %+v", what, now) })
}

// patience is after how long something hangs. Nothing is timed by it.
const patience = time.Minute

// eventually waits until something is so, and otherwise says how it is.
func eventually(t *testing.T, ok func() bool, is func() string) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for hangs := time.After(patience); !ok(); {
		select {
		case <-tick.C:
		case <-hangs:
			t.Fatalf("after %s still not so: %s", patience, is())
		}
	}
}

// late is a receiver that takes its time with the first word of each connection: what is
// to be sent to it has its permit, and has not passed the gate.
type late struct {
	*httptest.Server
	waiting atomic.Int32
	// open lets everybody in.
	open func()
}

func (s *stage) lateReceiver(t *testing.T) *late {
	t.Helper()
	files := s.providers.Files()
	cert, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	opened := make(chan struct{})
	l := &late{Server: httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})), open: sync.OnceFunc(func() { close(opened) })}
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
