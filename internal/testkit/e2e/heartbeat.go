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
)

// CountHeartbeats runs the manual's cron line for exampleURL once against realURL, and counts its requests to the heartbeat service.
func CountHeartbeats(t *testing.T, exampleURL, realURL string) int32 {
	t.Helper()
	var got atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		got.Add(1)
		_, _ = io.WriteString(w, "OK")
	}))
	defer service.Close()
	// The pattern excludes %, which cron replaces with a line break.
	cronLine := regexp.MustCompile(`(?m)^\* \* \* \* \* ([^%\n]+` + regexp.QuoteMeta(exampleURL) + `/statusz[^%\n]+)$`)
	line := cronLine.FindStringSubmatch(ReadManualPage(t, "operations/monitoring.md"))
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
