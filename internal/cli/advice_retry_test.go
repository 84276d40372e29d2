package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

func respondWithError(status int, code notifier.Code, field string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code": %q, "field": %q, "detail": "failed"}`, code, field)
	}
}

// failAfterChanges returns the -server flag of a proxy that forwards every request, but lets fail respond to changes.
func (in *incident) failAfterChanges(fail http.HandlerFunc) string {
	in.t.Helper()
	target, err := url.Parse(in.url)
	if err != nil {
		in.t.Fatal(err)
	}
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			in.t.Error(err)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		if r.Method == http.MethodGet || bytes.Contains(body, []byte("dry_run")) {
			forward.ServeHTTP(w, r)
			return
		}
		forward.ServeHTTP(httptest.NewRecorder(), r)
		fail(w, r)
	}))
	in.t.Cleanup(proxy.Close)
	return " -server " + proxy.URL
}

func TestAdvice_RunningAgainSendsOnce(t *testing.T) {
	t.Parallel()
	const runAgain = "it is safe to run the command again"
	for name, tc := range map[string]struct {
		fail               http.HandlerFunc
		forSend, forAction string
	}{
		"outage":       {respondWithError(503, notifier.CodeLedgerUnavailable, ""), "same -key", runAgain},
		"rate limit":   {respondWithError(429, notifier.CodeRateLimited, ""), "same -key", "retry later"},
		"wrong region": {respondWithError(421, notifier.CodeWrongRegion, "home"), "set -server", "set -server"},
		"no response":  {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "same -key", runAgain},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.send("note", "delivered")
			in.sim.SetFaults([]simulate.Fault{rejectEmails})
			in.send("note", "failed")
			in.send("note", "left")
			in.sim.SetFaults(nil)
			in.mustRun("suppress", "-recipient", "left", "-cause", "unsubscribe")
			pause := strings.Fields(in.mustRun("pause", "-type", "pin"))[0]
			in.send("pin", "paused", "-wait=0s")

			failing := in.failAfterChanges(tc.fail)
			for command, advice := range map[string]string{
				emailCommand("once", "new"):    tc.forSend,
				"redrive -state rejected -yes": tc.forAction,
				"resume " + pause:              tc.forAction,
			} {
				in.wantOutput(command+failing, advice)
				in.mustRun(strings.Fields(command)...)
			}
			in.wantReceived("delivered", "failed", "paused", "new")
		})
	}
}

func TestAdvice_KeepsADryRunOrFilterThatTheServerRejects(t *testing.T) {
	t.Parallel()
	for _, code := range []notifier.Code{notifier.CodeUnknownField, notifier.CodeUnsupportedField} {
		for _, tc := range []struct{ command, field, want string }{
			{emailCommand("note", "ann") + " -dry-run", "dry_run", "without -dry-run the command takes effect"},
			{"redrive -type note -address ann@example.com -yes", "filter.address", "would select other deliveries"},
			{emailCommand("note", "ann"), "attachments", "remove the field"},
		} {
			server := httptest.NewServer(respondWithError(http.StatusBadRequest, code, tc.field))
			t.Cleanup(server.Close)
			_, stderr, _ := newCLI(t, nil).run(strings.Fields(tc.command + " -server " + server.URL)...)
			if !strings.HasSuffix(stderr, tc.want+"\n") {
				t.Errorf("%s (%s): got %q, want the ending %q", code, tc.field, stderr, tc.want)
			}
		}
	}
}
