package manual

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The nightly job gives only a complete export a day's name, and sends its heartbeat only if every day has one.
func TestPrivacyPage_NightlyExport(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	var heartbeats atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { heartbeats.Add(1) }))
	defer service.Close()
	r := newRunbook(t)
	r.export("HEARTBEAT_URL", service.URL)
	r.startNode()
	r.sendOnce("ann")
	r.run("mkdir archive && touch archive.secret")
	line := regexp.MustCompile(`(?m)^0 3 \* \* \* (.*)$`).FindStringSubmatch(e2e.ReadManualPage(t, "operations/privacy.md"))
	if line == nil {
		t.Fatal("the page has no crontab line")
	}
	tonight := r.paste(strings.NewReplacer("/root/", "", "/usr/share/doc/notifier/deploy", `"$DEPLOY"`, "/var/backups/notifier-archive", "archive",
		"https://heartbeat.example.com", "$HEARTBEAT_URL", "curl -f", "curl -q -f").Replace(line[1]))
	// Five days from now, the job covers the email even if midnight has just passed.
	later := tonight.withProgram("date", fmt.Sprintf(`[ "$1" != +%%s ] || exec echo %d; exec date "$@"`, time.Now().Add(5*24*time.Hour).Unix()))
	wantFiles := func(complete, incomplete int) {
		t.Helper()
		names := r.run("ls archive")
		if strings.Count(names, ".jsonl") != complete || strings.Count(names, ".incomplete.") != incomplete {
			t.Fatalf("got the files %q, want %d complete and %d incomplete ones", names, complete, incomplete)
		}
	}

	later.withProgram("notifier", `echo '{"delivery":'; echo killed >&2; exit 137`).wantFailure("", "killed")
	wantFiles(0, 3)
	r.run("rm archive/*")
	later.withProgram("notifier", `echo '{}'; echo 'export: no outcome yet for 1 delivery' >&2`).wantFailure("", "no outcome yet")
	wantFiles(3, 0)
	r.run("rm archive/*")
	later.withFailing("sync", "incomplete").wantFailure("", "injected failure")
	wantFiles(0, 1)
	later.wantSuccess("")
	wantFiles(3, 1)
	r.wantOutput("cat archive/*.jsonl", `"address":"ann@example.com"`)

	r.stopNode()
	later.wantNoChange(func() { later.wantSuccess("") })
	tonight.wantFailure("", "cannot reach")
	r.run("grep -v '^retention:' notifier.yaml >short.yaml && echo 'retention: {content: 24h, records: 72h}' >>short.yaml && mv short.yaml notifier.yaml")
	r.startNode()
	tonight.wantFailure("", "retention.records")
	wantFiles(3, 1)
	if got := heartbeats.Load(); got != 2 {
		t.Errorf("got %d heartbeats, want one for each of the two good runs", got)
	}
}
