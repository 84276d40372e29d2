package manual

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A proxy that responds in a relay's place causes no heartbeat.
func TestMonitoringPage_CronLine(t *testing.T) {
	t.Parallel()
	wantHeartbeats := func(t *testing.T, url string, want int32) {
		t.Helper()
		if got := e2e.CountHeartbeats(t, "http://127.0.0.1:8091", url); got != want {
			t.Errorf("got %d heartbeats, want %d", got, want)
		}
	}
	healthy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") }))
	defer healthy.Close()
	wantHeartbeats(t, healthy.URL, 1)

	for _, c := range []struct {
		name string
		code int
		body string
	}{
		{"redirect", http.StatusPermanentRedirect, ""},
		{"empty page", http.StatusOK, ""},
		{"sign-in page", http.StatusOK, "<p>Enter your token</p>\n"},
		{"problem", http.StatusFailedDependency, "A message type is failing on webhook\n"},
		{"error with a healthy body", http.StatusBadGateway, "ok\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", healthy.URL+"/statusz")
				w.WriteHeader(c.code)
				_, _ = io.WriteString(w, c.body)
			}))
			defer proxy.Close()
			wantHeartbeats(t, proxy.URL, 0)
		})
	}
	t.Run("dropped connection", func(t *testing.T) {
		proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		defer proxy.Close()
		wantHeartbeats(t, proxy.URL, 0)
	})
}
