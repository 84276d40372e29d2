package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// Only a healthy node causes a heartbeat. A proxy that responds in its place does not.
func TestMonitoringPage_CronLine(t *testing.T) {
	t.Parallel()
	dir := writeInstallation(t, startProviders(t), 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0)})
	node := newServer(t, testkit.Binary(t), dir)
	node.start()
	nodeURL := node.url()
	testkit.Eventually(t, "the first status check has ended", func() bool {
		code, _ := node.readStatus("")
		return code == http.StatusOK
	})
	wantHeartbeats(t, nodeURL, 1)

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
			wantHeartbeats(t, proxy.URL, 0)
		})
	}
	t.Run("dropped connection", func(t *testing.T) {
		proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		defer proxy.Close()
		wantHeartbeats(t, proxy.URL, 0)
	})
}

// wantHeartbeats runs the manual's cron line for a node once against nodeURL.
func wantHeartbeats(t *testing.T, nodeURL string, want int32) {
	t.Helper()
	if got := countHeartbeats(t, "http://127.0.0.1:8080", nodeURL); got != want {
		t.Errorf("got %d heartbeats, want %d", got, want)
	}
}

// countHeartbeats runs the manual's cron line for exampleURL once against realURL, and counts its requests to the heartbeat service.
func countHeartbeats(t *testing.T, exampleURL, realURL string) int32 {
	t.Helper()
	var got atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		got.Add(1)
		_, _ = io.WriteString(w, "OK")
	}))
	defer service.Close()
	// The pattern excludes %, which cron replaces with a line break.
	cronLine := regexp.MustCompile(`(?m)^\* \* \* \* \* ([^%\n]+` + regexp.QuoteMeta(exampleURL) + `/statusz[^%\n]+)$`)
	line := cronLine.FindStringSubmatch(readManualPage(t, "operations/monitoring.md"))
	if line == nil {
		t.Fatalf("the page has no cron line for %s/statusz", exampleURL)
	}
	command := strings.NewReplacer(exampleURL, realURL, "https://heartbeat.example.com", service.URL).Replace(line[1])
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	if out, err := cmd.CombinedOutput(); len(out) > 0 { // cron would email any output, every minute
		t.Errorf("%s: got the output %q and %v, want no output", command, out, err)
	}
	return got.Load()
}
