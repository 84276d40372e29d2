//go:build interop

package sdk

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A fault handles one request in place of the server.
type fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

func loseResponse(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

func problem(status int, code, retryAfter string) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"status": %d, "title": %q, "code": %q, "detail": "injected"}`, status, http.StatusText(status), code)
	}
}

func proxyPage(status int) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(status)
		fmt.Fprint(w, "<html><h1>Proxy</h1></html>")
	}
}

// redirect points to the same proxy, which would count the request and store the message.
func redirect(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	http.Redirect(w, r, r.URL.Path, http.StatusTemporaryRedirect)
}

// faultyProxy applies one fault to each request, and passes the requests after the last fault to the server.
type faultyProxy struct {
	server http.Handler
	faults []fault

	mu       sync.Mutex
	arrivals []time.Time
	apiKeys  []string
}

func (p *faultyProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	n := len(p.arrivals)
	p.arrivals = append(p.arrivals, time.Now())
	p.apiKeys = append(p.apiKeys, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	p.mu.Unlock()
	if n < len(p.faults) {
		p.faults[n](w, r, p.server)
	} else {
		p.server.ServeHTTP(w, r)
	}
}

// A sender sends a note to KEY@example.com, and returns the outcome as the programs send.ts and send.py print it.
type sender func(t *testing.T, server, mode, key, name string) string

func sendWithGo(t *testing.T, server, mode, key, name string) string {
	c, err := client.New(client.Config{URL: server, APIKey: apiKey, Retry: func(err error, _ time.Duration) bool {
		e, ok := errors.AsType[*client.Error](err)
		return !ok || e.RetryAfter < time.Minute // the other clients' default timeout
	}})
	e2e.RequireNoError(t, err)
	m := client.Message{Key: key, Type: "note", Recipient: key, To: client.To{Email: []client.Email{{Address: key + "@example.com"}}}, Data: map[string]any{"name": name}}
	var accepted client.Accepted
	if mode == "single" {
		accepted, err = c.Send(t.Context(), m)
	} else {
		results, _ := c.SendBatch(t.Context(), []client.Message{m})
		accepted, err = results[0].Accepted, results[0].Err
	}
	rejection, ok := errors.AsType[*client.Error](err)
	switch {
	case err == nil && accepted.Replayed:
		return "replayed"
	case err == nil:
		return "stored"
	case errors.Is(err, client.ErrMaybeStored):
		return "maybe stored"
	case ok && rejection.Code != "" && rejection.Status != http.StatusTooManyRequests:
		return strings.TrimSpace(fmt.Sprintf("rejected: %s %s", rejection.Code, rejection.Field))
	}
	return "not stored"
}

// All three clients report the same outcome after each fault, and the recipient never gets a duplicate.
func TestClients_Faults(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		// earlier, if set, is the name in an earlier message with the same key. The message itself has name.
		earlier, name string
		faults        []fault
		want          string
		requests      int
		emails        int
		// delay is the least time between the first two requests.
		delay time.Duration
	}{
		"no fault":                 {name: "Ann", want: "stored", requests: 1, emails: 1},
		"lost response":            {name: "Ann", faults: []fault{loseResponse}, want: "replayed", requests: 2, emails: 1},
		"lost response, then 401":  {name: "Ann", faults: []fault{loseResponse, problem(401, "unauthenticated", "")}, want: "maybe stored", requests: 2, emails: 1},
		"429":                      {name: "Ann", faults: []fault{problem(429, "rate_limited", "1")}, want: "stored", requests: 2, emails: 1, delay: time.Second},
		"429 beyond the timeout":   {name: "Ann", faults: []fault{problem(429, "rate_limited", "3600")}, want: "not stored", requests: 1},
		"503 twice":                {name: "Ann", faults: []fault{problem(503, "overloaded", ""), problem(503, "overloaded", "")}, want: "stored", requests: 3, emails: 1},
		"503 beyond the timeout":   {name: "Ann", faults: []fault{problem(503, "ledger_unavailable", "3600")}, want: "maybe stored", requests: 1},
		"redirect":                 {name: "Ann", faults: []fault{redirect}, want: "not stored", requests: 1},
		"proxy's HTML, status 502": {name: "Ann", faults: []fault{proxyPage(502)}, want: "stored", requests: 2, emails: 1},
		"proxy's HTML, status 403": {name: "Ann", faults: []fault{proxyPage(403)}, want: "not stored", requests: 1},
		"proxy's HTML, status 200": {name: "Ann", faults: []fault{proxyPage(200)}, want: "maybe stored", requests: 1},
		"replay":                   {earlier: "Ann", name: "Ann", want: "replayed", requests: 1, emails: 1},
		"reused key":               {earlier: "Bob", name: "Ann", want: "rejected: key_reused key", requests: 1, emails: 1},
		"blank variable":           {name: " ", want: "rejected: data_missing data.name", requests: 1},
	}
	senders := map[string]sender{"go": sendWithGo}
	for _, l := range languages {
		senders[l.name] = func(t *testing.T, server, mode, key, name string) string {
			return run(t, l.script(t, server, "send", mode, key, name))
		}
	}
	server := startDev(t, nil)
	target, err := url.Parse(server)
	e2e.RequireNoError(t, err)
	for name, tt := range tests {
		for language, send := range senders {
			for _, mode := range []string{"single", "batch"} {
				t.Run(name+"/"+language+"/"+mode, func(t *testing.T) {
					t.Parallel()
					key := strings.ToLower(rand.Text())
					if tt.earlier != "" {
						sendWithGo(t, server, "single", key, tt.earlier)
					}
					proxy := &faultyProxy{server: httputil.NewSingleHostReverseProxy(target), faults: tt.faults}
					front := httptest.NewServer(proxy)
					defer front.Close()
					if got := send(t, front.URL, mode, key, tt.name); got != tt.want {
						t.Errorf("got %q, want %q", got, tt.want)
					}
					front.Close() // waits for the handlers
					if len(proxy.arrivals) != tt.requests || proxy.apiKeys[0] != apiKey {
						t.Fatalf("got requests with the API keys %q, want %d with %q", proxy.apiKeys, tt.requests, apiKey)
					}
					if tt.delay > 0 && proxy.arrivals[1].Sub(proxy.arrivals[0]) < tt.delay {
						t.Errorf("retried after %v, want at least %v", proxy.arrivals[1].Sub(proxy.arrivals[0]), tt.delay)
					}
					if got := countEmails(t, server, key); got != tt.emails {
						t.Errorf("the recipient got %d emails, want %d", got, tt.emails)
					}
				})
			}
		}
	}
}

// countEmails waits until all of a recipient's notifications are sent, and counts the emails in the inbox.
func countEmails(t *testing.T, server, recipient string) int {
	t.Helper()
	c, err := client.New(client.Config{URL: server})
	e2e.RequireNoError(t, err)
	count := func(path, text string) int {
		resp, err := c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: path})
		e2e.RequireNoError(t, err)
		return strings.Count(string(resp.Body), text)
	}
	list := "/v1/notifications?recipient=" + recipient
	testkit.Eventually(t, "the notifications are sent", func() bool { return count(list+"&state=sent", `"key"`) == count(list, `"key"`) })
	return count("/_simulate/inbox?address="+recipient+"@example.com", `"address"`)
}
