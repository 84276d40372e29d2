package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRun_AdviceFitsTheCommand(t *testing.T) {
	t.Parallel()
	const (
		id      = "ntf_06h2vpm4j1o01719i8kufcr8u0"
		send    = "send -type news -recipient ann -key k -to email=ann@example.com"
		sameKey = "the notification may have been accepted; retry with the same -key to avoid a duplicate"
	)
	problem := func(status int, code, detail string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code": %q, "detail": %q}`, code, detail)
		}
	}
	outage := problem(http.StatusServiceUnavailable, "ledger_unavailable", "the ledger is unavailable; retry the request")
	timeout := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) }
	acceptThenFail := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			outage(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"id": %q, "state": "pending"}`, id)
	}
	for name, tc := range map[string]struct {
		args   string
		serve  http.HandlerFunc
		suffix string
	}{
		"send in an outage":           {send, outage, "unavailable; " + sameKey},
		"resend in an outage":         {"resend -key k " + id, outage, "unavailable; " + sameKey},
		"pauses in an outage":         {"pauses", outage, "unavailable; run the command again"},
		"status in an outage":         {"status " + id, outage, "unavailable; run the command again"},
		"suppressions in an outage":   {"suppressions", outage, "unavailable; run the command again"},
		"list over a rate limit":      {"list", problem(http.StatusTooManyRequests, "rate_limited", "too many requests"), "; retry later"},
		"send with a gateway timeout": {send, timeout, "if it is a proxy, " + sameKey},
		"send to another server":      {send, http.NotFound, "check -server or NOTIFIER_SERVER"},
		"outage during the wait":      {send + " -wait 1m", acceptThenFail, id + " was accepted, and only the wait failed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(tc.serve)
			t.Cleanup(server.Close)
			_, stderr, code := newCLI(t, nil).run(strings.Fields(tc.args + " -server " + server.URL)...)
			if code != 1 || !strings.HasSuffix(stderr, tc.suffix+"\n") {
				t.Errorf("got %d, %q; want 1 and the ending %q", code, stderr, tc.suffix)
			}
		})
	}
}
