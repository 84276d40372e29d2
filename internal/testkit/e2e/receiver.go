package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const OwnReceiverSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// LoggingReceiver is a webhook receiver that logs a line of its handler's choice for each request.
type LoggingReceiver struct {
	*httptest.Server
	mu  sync.Mutex
	log []string
}

// StartLoggingReceiver serializes the calls of handle.
func StartLoggingReceiver(t *testing.T, handle func(w http.ResponseWriter, h http.Header, body string) (line string)) *LoggingReceiver {
	r := &LoggingReceiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.log = append(r.log, handle(w, req.Header, string(body)))
	}))
	t.Cleanup(r.Close)
	return r
}

// WantLog checks and clears the log.
func (r *LoggingReceiver) WantLog(t *testing.T, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, r.TakeLog()); diff != "" {
		t.Errorf("the receiver's log (-want +got):\n%s", diff)
	}
}

// TakeLog returns the log, and clears it.
func (r *LoggingReceiver) TakeLog() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	log := r.log
	r.log = nil
	return log
}
