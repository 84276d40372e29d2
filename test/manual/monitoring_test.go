package manual

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Only a healthy node causes a heartbeat. A proxy that responds in its place does not.
func TestMonitoringPage_CronLine(t *testing.T) {
	t.Parallel()
	dir := e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	node := e2e.NewServer(t, testkit.Binary(t), dir)
	node.Start()
	nodeURL := node.URL()
	testkit.Eventually(t, "the first status check has ended", func() bool {
		code, _ := node.ReadStatus("")
		return code == http.StatusOK
	})
	e2e.WantHeartbeats(t, nodeURL, 1)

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
				w.Header().Set("Location", nodeURL+"/statusz")
				w.WriteHeader(c.code)
				_, _ = io.WriteString(w, c.body)
			}))
			defer proxy.Close()
			e2e.WantHeartbeats(t, proxy.URL, 0)
		})
	}
	t.Run("dropped connection", func(t *testing.T) {
		proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		defer proxy.Close()
		e2e.WantHeartbeats(t, proxy.URL, 0)
	})
}
