package features

import (
	"database/sql"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// repairEnv is a server that sends webhooks to one customer's endpoint, with hours between retries.
type repairEnv struct {
	*e2e.Server
	t *testing.T
	// database is the URL of the Postgres ledger, or empty for SQLite.
	database string
	cli      *e2e.CLI
	receiver *e2e.LoggingReceiver
	// status is the receiver's response.
	status atomic.Int32
	ids    []string
}

func newRepairEnv(t *testing.T, ledger string) *repairEnv {
	e := &repairEnv{t: t, cli: e2e.NewCLI(t, nil)}
	settings := "channels: {webhook: {out: {allow_private: true, secrets: {default: [" + e2e.OwnReceiverSecret + "]}}}}\n"
	if ledger == "postgres" {
		e.database = e2e.LedgerDatabase(t)
		settings += fmt.Sprintf("ledger: %q\nclaims: %q\n", e.database, servertest.NewRedis(t).URL())
	}
	e.Server = e2e.NewServerWithFiles(t, map[string]string{e2e.ConfigName: settings, "templates/paid/webhook.yaml": "body: Hi",
		"policies/paid.yaml": "order: send_first\nexpires_after: 72h\nchannels: [webhook]\nretry: {initial: 2h, max: 2h}\n"})
	e2e.ListenForGRPC(t, e.Dir)
	e.Start()
	e.status.Store(http.StatusNotFound) // retried, but does not open the circuit breaker
	e.receiver = e2e.StartLoggingReceiver(t, func(w http.ResponseWriter, h http.Header, _ string) string {
		w.WriteHeader(int(e.status.Load()))
		return h.Get("Webhook-Id")
	})
	return e
}

func (e *repairEnv) sendWebhook() (id string) {
	to := map[string][]map[string]string{"webhook": {{"url": e.receiver.URL}}}
	id = e.MustSend(e2e.Message{Key: fmt.Sprint("k", len(e.ids)), Type: "paid", Recipient: "acme", To: to}, false)
	e.ids = append(e.ids, id)
	return id
}

// awaitBackoff waits until every webhook has failed n times.
func (e *repairEnv) awaitBackoff(n int) {
	for _, id := range e.ids {
		testkit.Eventually(e.t, "the webhook backs off", func() bool {
			got, ok := e.GetNotification(id)
			return ok && got.Deliveries[0].Reason == notifier.ReasonBackoff && len(got.Deliveries[0].Attempts) >= n
		})
	}
}

// ageAttempts moves the failed attempts a minute into the past, so that they can be retried now.
func (e *repairEnv) ageAttempts() {
	check := func(err error) {
		if err != nil {
			e.t.Fatal(err)
		}
	}
	if e.database != "" {
		conn, err := pgx.Connect(e.t.Context(), e.database)
		check(err)
		defer conn.Close(e.t.Context())
		_, err = conn.Exec(e.t.Context(), `UPDATE attempt_end SET started_at = started_at - interval '1m', finished_at = finished_at - interval '1m'`)
		check(err)
		return
	}
	e.Stop()
	db, err := sql.Open("sqlite", e.LedgerPath())
	check(err)
	_, err = db.Exec(`UPDATE attempt SET started_at = started_at - 60000000, finished_at = finished_at - 60000000`)
	check(err)
	check(db.Close())
	e.Start()
}

// takeWebhookIDs returns the receiver's sorted log, and clears it.
func (e *repairEnv) takeWebhookIDs() []string {
	return slices.Sorted(slices.Values(e.receiver.TakeLog()))
}

// retryConcurrently retries several times at once, over HTTP and gRPC, and returns the number of webhooks made due.
func (e *repairEnv) retryConcurrently() int {
	var due atomic.Int32
	var wg sync.WaitGroup
	service := e.GRPCClient()
	for range 4 {
		wg.Go(func() {
			var got struct{ Redriven int32 }
			if res, err := e.RequestJSON(http.MethodPost, "/v1/redrives", retryAllPending, &got); err != nil || res.StatusCode != http.StatusOK {
				e.t.Errorf("HTTP: got %v, %v", res, err)
			}
			due.Add(got.Redriven)
		})
		wg.Go(func() {
			got, err := service.RedriveAll(e.t.Context(), &notifierv1.RedriveAllRequest{Filter: &notifierv1.Filter{State: "pending", Recipient: new("acme")}})
			if err != nil {
				e.t.Errorf("gRPC: %v", err)
			}
			due.Add(got.GetRedriven())
		})
	}
	wg.Wait()
	return int(due.Load())
}

const retryAllPending = `{"filter": {"state": "pending"}, "everyone": true}`

func TestRetryNow_SendsNoExtraCopy(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			const webhooks = 4
			e := newRepairEnv(t, ledger)
			for range webhooks {
				e.sendWebhook()
			}
			e.awaitBackoff(1)
			original := e.takeWebhookIDs()
			wantOneRequestEach := func(step string) {
				t.Helper()
				if got := e.takeWebhookIDs(); !slices.Equal(got, original) {
					t.Fatalf("%s: the receiver got %v, want %v", step, got, original)
				}
			}

			// The endpoint is still broken. Concurrent and repeated requests cost one attempt.
			e.ageAttempts()
			if out := e.cli.MustRun("redrive", "-server", e.URL(), "-state", "pending", "-dry-run"); !strings.HasPrefix(out, "dry run: 4 due now\n") {
				t.Errorf("the dry run printed %q", out)
			}
			if got := e.retryConcurrently(); got != webhooks {
				t.Errorf("concurrent requests made %d webhooks due, want %d", got, webhooks)
			}
			e.awaitBackoff(2)
			sdk, err := client.New(client.Config{URL: e.URL()})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := sdk.RetryWebhooks(t.Context(), client.WebhookFilter{URL: e.receiver.URL}, ""); err != nil || got != (client.Retried{Skipped: webhooks}) {
				t.Errorf("repeated request: got %+v, %v; want all skipped", got, err)
			}
			wantOneRequestEach("while broken")

			// The server is killed during a request, and again after its retry. The pause keeps a kill from interrupting
			// an attempt, which send_first would repeat.
			e.status.Store(http.StatusOK)
			e.ageAttempts()
			pause, _, _ := strings.Cut(e.cli.MustRun("pause", "-server", e.URL(), "-channel", "webhook"), " ")
			e.killDuringRetry()
			e.Start()
			e.retryConcurrently()
			e.Kill()
			e.Start()
			e.receiver.WantLog(t)
			e.cli.MustRun("resume", pause, "-server", e.URL())
			for _, n := range e.AwaitFinished(e.ids) {
				if len(n.Deliveries) != 1 || n.State != notifier.StateSent {
					t.Errorf("got %+v, want one sent delivery", n.Deliveries)
				}
			}
			if got := e.retryConcurrently(); got != 0 {
				t.Errorf("%d sent webhooks were made due", got)
			}
			wantOneRequestEach("after the repair")
		})
	}
}

// killDuringRetry kills the server as soon as a request is written.
func (e *repairEnv) killDuringRetry() {
	req, err := http.NewRequest(http.MethodPost, e.URL()+"/v1/redrives", strings.NewReader(retryAllPending))
	if err != nil {
		e.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	conn, err := net.Dial("tcp", req.Host)
	if err != nil {
		e.t.Fatal(err)
	}
	defer conn.Close()
	if err := req.Write(conn); err != nil {
		e.t.Fatal(err)
	}
	e.Kill()
}

// One webhook waits, the next gets a 410, and the third is suppressed. The printed commands deliver all three.
func TestRetryNow_SuggestedCommands(t *testing.T) {
	t.Parallel()
	e := newRepairEnv(t, "sqlite")
	e.sendWebhook()
	e.awaitBackoff(1)
	e.status.Store(http.StatusGone)
	for range 2 {
		e.AwaitFinished([]string{e.sendWebhook()})
	}
	e.status.Store(http.StatusOK)
	e.ageAttempts()
	e.takeWebhookIDs()

	args := []string{"redrive", "-server", e.URL(), "-yes", "-expires", "2h", "-channel=webhook", "-recipient", "acme"}
	_, advice, _ := e.cli.Run(args...)
	t.Log(advice)
	commands := regexp.MustCompile(`run: notifier (.*)`).FindAllStringSubmatch(advice, -1)
	if len(commands) != 4 {
		t.Fatalf("got %d commands, want unsuppress and three redrives", len(commands))
	}
	for _, command := range commands {
		e.cli.MustRun(strings.Fields(strings.ReplaceAll(command[1], "'", ""))...)
	}
	e.AwaitFinished(e.ids)
	if got := e.takeWebhookIDs(); len(got) != 3 || len(slices.Compact(got)) != 3 {
		t.Errorf("the receiver got %v, want each of three webhooks once", got)
	}
	if _, advice, _ := e.cli.Run(args...); advice != "" {
		t.Errorf("got %q after the recovery, want no advice", advice)
	}
}
