package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/internal/testkit"
)

func TestRedrive_ReportsCappedWebhooks(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	const policy = "order: send_first\nchannels: [webhook]\nexpires_after: 1h\ncaps: [{name: hourly, limit: 2, window: 1h, then: suppress}]\n"
	err := os.CopyFS(dir, fstest.MapFS{"policies/paid.yaml": {Data: []byte(policy)}, "templates/paid/webhook.yaml": {Data: []byte("body: Hi")}})
	if err != nil {
		t.Fatal(err)
	}
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": newCLI(t, nil).serve(filepath.Join(dir, configName)).url})
	for _, key := range []string{"a", "b", "c"} {
		c.mustRun("send", "-type", "paid", "-recipient", "acme", "-key", key, "-to", "webhook="+sim.HTTPURL()+"/hooks/paid")
	}
	testkit.Eventually(t, "the cap drops the third", func() bool { return strings.Contains(c.mustRun("list"), "capped") && len(sim.Effects()) >= 2 })

	const command = "redrive -reason capped -channel webhook -recipient acme -expires 1h"
	const advice = "1 capped webhook delivery not included; a cap drops both retries and excess new messages; to send both once it has room, run: notifier " + command + "\n"
	for flags, want := range map[string]string{"": advice, "-state unknown": advice, "-channel webhook": advice, "-channel email": "", "-reason reply_lost": ""} {
		stdout, stderr, _ := c.run(strings.Fields("redrive -recipient acme -yes " + flags)...)
		if stdout != "no matching deliveries\n" || !isOnlyWarning(stderr, want) {
			t.Errorf("%q: got %q and %q, want no redrive and %q", flags, stdout, stderr, want)
		}
	}
	if got := len(sim.Effects()); got != 2 {
		t.Errorf("got %d requests, want the cap's 2", got)
	}
	if got := c.mustRun(strings.Fields(command + " -yes")...); got != "1 redriven\n" {
		t.Errorf("the suggested command printed %q", got)
	}
}

func TestRedrive_WarnsBeforeRetryingNow(t *testing.T) {
	t.Parallel()
	// A real server would skip a webhook for 30 seconds after its attempt.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"redriven": 3}`)
	}))
	defer server.Close()
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": server.URL})
	for flags, want := range map[string]string{"pending -dry-run": retryWarning, "pending -yes -json": retryWarning, "dead -yes": ""} {
		if _, stderr, code := c.run(strings.Fields("redrive -state " + flags)...); code != 0 || stderr != want {
			t.Errorf("%s: got %d, %q; want 0, %q", flags, code, stderr, want)
		}
	}
}
