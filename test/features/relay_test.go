package features

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// killRelayAfterAcceptance starts a relay, withholds the server's response to its first
// batch, and kills it.
func killRelayAfterAcceptance(t *testing.T, source, server string) {
	t.Helper()
	target, _ := url.Parse(server)
	statuses := make(chan int, 16)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(response, r)
		if r.URL.Path == "/v1/batches" { // the relay also lists the types
			statuses <- response.Code
		}
		<-r.Context().Done()
	}))
	t.Cleanup(proxy.Close)
	r := e2e.LaunchRelay(t, source, proxy.URL)
	testkit.Eventually(t, "the server accepts a batch", func() bool { return len(statuses) > 0 })
	_ = r.Stop(syscall.SIGKILL)
	if status := <-statuses; status != http.StatusOK {
		t.Fatalf("got status %d for the batch, want 200", status)
	}
}

func startRelayTarget(t *testing.T, sim *simulate.Server) *e2e.Server {
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)}))
	s.Start()
	return s
}

func TestRelay_OneNotificationPerRecord(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, source relaytest.Source) {
		sim := e2e.StartProviders(t)
		s := startRelayTarget(t, sim)
		want := map[string]int{}
		publish := func(n int) {
			var bodies []string
			for range n {
				m := e2e.NewRelayMessage(len(want))
				body, _ := json.Marshal(m)
				bodies, want[m.To.APNs[0].Token] = append(bodies, string(body)), 1
			}
			source.Publish(bodies...)
		}

		publish(120)
		for range 2 {
			killRelayAfterAcceptance(t, source.URL(), s.URL())
		}

		a, b := e2e.LaunchRelay(t, source.URL(), s.URL()), e2e.LaunchRelay(t, source.URL(), s.URL())
		a.AwaitNoLag()
		if a.CountResults("replayed")+b.CountResults("replayed") == 0 {
			t.Error("the killed relays' records were not redelivered")
		}
		testkit.Eventually(t, "both relays forward new records", func() bool {
			publish(2)
			return a.CountResults("accepted") > 0 && b.CountResults("accepted") > 0
		})
		a.AwaitNoLag()
		if err := errors.Join(a.Stop(syscall.SIGTERM), b.Stop(syscall.SIGTERM)); err != nil {
			t.Errorf("graceful shutdown: %v", err)
		}
		e2e.WantRelayed(t, s, sim, want)

		// Records older than -max-age still count as replays while the server remembers their idempotency keys.
		replay := e2e.LaunchRelay(t, source.Rewind(), s.URL(), "-max-age", "1ms")
		replay.AwaitNoLag()
		if replayed, accepted := replay.CountResults("replayed"), replay.CountResults("accepted"); replayed < len(want) || accepted > 0 {
			t.Errorf("got %d replayed and %d accepted, want %d and 0", replayed, accepted, len(want))
		}
		e2e.WantRelayed(t, s, sim, want)
		if dead := source.DeadLetters(); len(dead) > 0 {
			t.Errorf("got dead letters %v, want none", dead)
		}
	})
}

// After the dedupe window, the server has forgotten a record's idempotency key, so the relay must reject the record
// by its age.
func TestRelay_ReplayAfterWindowSendsNothing(t *testing.T) {
	t.Parallel()
	sim, source := e2e.StartProviders(t), relaytest.NewPostgres(t)
	s := startRelayTarget(t, sim)
	_, err := source.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message, created_at) VALUES ($1, now() - interval '9 days')`, e2e.NewRelayMessage(1))
	if err != nil {
		t.Fatal(err)
	}
	e2e.LaunchRelay(t, source.URL(), s.URL()).AwaitNoLag()
	if dead := source.DeadLetters(); len(dead) != 1 || !strings.HasPrefix(dead[0].Reason, "expired: ") {
		t.Errorf("got dead letters %v, want one that expired", dead)
	}
	e2e.WantRelayed(t, s, sim, map[string]int{})
}

func TestRelay_MaxAgeShortensLifetimeOnlyIfSet(t *testing.T) {
	t.Parallel()
	sim, source := e2e.StartProviders(t), relaytest.NewPostgres(t)
	policy := strings.Replace(e2e.QuickPolicy(notifier.OrderSendFirst, 0), "expires_after: 1h", "expires_after: 72h", 1)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": policy}))
	s.Start()
	for i, tc := range []struct {
		args []string
		want time.Duration
	}{{nil, 72 * time.Hour}, {[]string{"-max-age", "24h"}, 24 * time.Hour}} {
		if err := outbox.Insert(t.Context(), source.Pool, e2e.NewRelayMessage(i)); err != nil {
			t.Fatal(err)
		}
		r := e2e.LaunchRelay(t, source.URL(), s.URL(), tc.args...)
		r.AwaitNoLag()
		_ = r.Stop(syscall.SIGKILL)
		var id string
		var created time.Time
		err := source.Pool.QueryRow(t.Context(), `SELECT notification_id, created_at FROM notifier_outbox ORDER BY id DESC LIMIT 1`).Scan(&id, &created)
		if err != nil {
			t.Fatal(err)
		}
		n, _ := s.GetNotification(id)
		if got := n.ExpiresAt.Sub(created).Round(time.Minute); got != tc.want {
			t.Errorf("flags %q: the message expires after %s, want %s", tc.args, got, tc.want)
		}
	}
}

// The manual's statement revives the rows that a faulty template rejected, and no others.
func TestRelay_RetryAfterTemplateFix(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	sim, source := e2e.StartProviders(t), relaytest.NewPostgres(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)}))
	const template, correct, faulty = "templates/note/push.yaml", "{{.text}}", "{{.text.first}}"
	s.ReplaceInFile(t, template, correct, faulty)
	s.Start()
	m := e2e.NewRelayMessage(1)
	body, _ := json.Marshal(m)
	source.Publish(string(body), `{"key": "invalid"}`)
	r := e2e.LaunchRelay(t, source.URL(), s.URL())
	r.AwaitNoLag()
	if dead := source.DeadLetters(); len(dead) != 2 {
		t.Fatalf("got dead letters %v, want 2", dead)
	}

	s.ReplaceInFile(t, template, faulty, correct)
	s.Reload(t)
	statement := regexp.MustCompile(`(?m)^UPDATE notifier_outbox .*`).FindString(e2e.ReadManualPage(t, "guides/outbox.md"))
	if tag, err := source.Pool.Exec(t.Context(), statement); err != nil || tag.RowsAffected() != 1 {
		t.Fatalf("%s: got %s, %v; want one row", statement, tag, err)
	}
	r.AwaitNoLag()
	e2e.WantRelayed(t, s, sim, map[string]int{m.To.APNs[0].Token: 1})
}

func TestRelay_LateEarlyAndLargeRows(t *testing.T) {
	t.Parallel()
	sim, source := e2e.StartProviders(t), relaytest.NewPostgres(t)
	policy := e2e.QuickPolicy(notifier.OrderSendFirst, 0) + "attachments: {max_bytes: 5000000}\n" // expires after 1h
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": policy}))
	s.Start()
	now := time.Now()
	rows := map[string]struct {
		created, sendAt time.Time
		fileBytes       int
		want            string // the state and the start of the error
	}{
		"late":      {created: now.Add(-2 * time.Hour), want: "dead invalid (created_at)"},
		"scheduled": {created: now.Add(-2 * time.Hour), sendAt: now.Add(-time.Minute), want: "accepted"},
		"early":     {created: now, sendAt: now.AddDate(0, 0, 402), want: "pending held"},
		"receipt":   {created: now, fileBytes: 200_000, want: "accepted"},
		"large":     {created: now, fileBytes: 3_500_000, want: "accepted"}, // too large for a batch in base64
		"too-large": {created: now, fileBytes: 5_000_001, want: "dead payload_too_large"},
	}
	update := func(sql string, args ...any) {
		t.Helper()
		if _, err := source.Pool.Exec(t.Context(), sql, args...); err != nil {
			t.Fatal(err)
		}
	}
	for key, row := range rows {
		m := e2e.NewRelayMessage(0)
		m.Key, m.SendAt, m.To = key, row.sendAt, sdk.To{Email: []sdk.Email{{Address: key + "@example.com"}}}
		if row.fileBytes > 0 {
			m.Attachments = []notifier.Attachment{{Filename: "a.pdf", ContentType: "application/pdf", Content: make([]byte, row.fileBytes)}}
		}
		if err := outbox.Insert(t.Context(), source.Pool, m); err != nil {
			t.Fatal(err)
		}
		update(`UPDATE notifier_outbox SET created_at = $1 WHERE id = (SELECT max(id) FROM notifier_outbox)`, row.created)
	}
	r := e2e.LaunchRelay(t, source.URL(), s.URL())
	checkRows := func() {
		t.Helper()
		r.AwaitNoLag()
		for key, row := range rows {
			var got string
			err := source.Pool.QueryRow(t.Context(), `SELECT concat_ws(' ', state, error) FROM notifier_outbox WHERE message->>'key' = $1`, key).Scan(&got)
			if !strings.HasPrefix(got, row.want) {
				t.Errorf("%s: got %q, %v; want %q", key, got, err, row.want)
			}
		}
		e2e.WantRelayed(t, s, sim, map[string]int{"scheduled@example.com": 1, "receipt@example.com": 1, "large@example.com": 1})
	}
	checkRows()
	var dueInTime bool
	err := source.Pool.QueryRow(t.Context(), `SELECT due_at < now() + interval '400 days' FROM notifier_outbox WHERE state = 'pending'`).Scan(&dueInTime)
	if !dueInTime || r.CountResults("held") != 1 {
		t.Errorf("got %d held rows, due before send_at: %t, %v; want one that is", r.CountResults("held"), dueInTime, err)
	}

	// A stored row stays a replay after its expires_after has passed.
	update(`UPDATE notifier_outbox SET state = 'pending', created_at = now() - interval '3 hours' WHERE state = 'accepted'`)
	checkRows()
	if n := r.CountResults("replayed"); n < 3 {
		t.Errorf("got %d replays, want 3", n)
	}
}

func TestRelay_AlertRules(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(e2e.DeployDir, "prometheus")
	promtool := exec.Command(servertest.PrometheusBinary(t, "promtool"), "test", "rules", "relay_rules_test.yaml")
	promtool.Dir = dir
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
	rules, err := os.ReadFile(filepath.Join(dir, "relay_rules.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	r := e2e.LaunchRelay(t, relaytest.NewKafka(t, nil).URL(), "http://"+testkit.FreeAddress(t))
	for _, m := range regexp.MustCompile(`notifier_relay_(\w+(?:\{.*?\})?)`).FindAllSubmatch(rules, -1) {
		r.ReadMetric(string(m[1])) // fails unless the series exists from the start
	}
	runbook := e2e.ReadManualPage(t, "reference/alerts.md")
	for _, m := range regexp.MustCompile(`(?s)alert: (\w+).*?severity: (\w+).*?/reference/alerts\.md#(\w+)\n`).FindAllStringSubmatch(string(rules), -1) {
		if !strings.Contains(runbook, "### "+m[1]+"\n\n`"+m[2]+"`. ") || m[3] != strings.ToLower(m[1]) {
			t.Errorf("%s does not link to a runbook entry with the severity %s", m[1], m[2])
		}
	}
}

func TestRelay_ShopExample(t *testing.T) {
	t.Parallel()
	sim, database := e2e.StartProviders(t), servertest.SharedPostgres(t).Database(t)
	shop := testkit.Build(t, "examples/shop")
	for _, step := range []struct{ args, want string }{
		{"-order 1 -email ann@example.com", "order 1 shipped\n"},
		{"-order 1 -email ann@example.com", "order 1 shipped\n"},
		{"-order 2 -email bob@example.com -quantity 100", "order 2: out of stock\n"},
		{"-order 3 -email eve@example.com -quantity 99", "order 3 shipped\n"},
	} {
		cmd := exec.Command(shop, strings.Fields(step.args)...)
		cmd.Env = []string{"DATABASE_URL=" + database}
		if out, err := cmd.CombinedOutput(); string(out) != step.want {
			t.Fatalf("shop %s: got %q, %v; want %q", step.args, out, err, step.want)
		}
	}
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"order_shipped": `order: send_first
expires_after: 1h
channels: [{channel: email}]
data: {order_id: {filled: true}, carrier: {filled: true}, tracking_url: {}}
`})
	if err := os.CopyFS(filepath.Join(dir, "templates/order_shipped"), os.DirFS("../../examples/templates/order_shipped")); err != nil {
		t.Fatal(err)
	}
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	e2e.LaunchRelay(t, database, s.URL()).AwaitNoLag()
	e2e.WantRelayed(t, s, sim, map[string]int{"ann@example.com": 1, "eve@example.com": 1})
}

func TestGoClient_AgainstServer(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := startRelayTarget(t, sim)
	c, err := sdk.New(sdk.Config{URL: s.URL()})
	if err != nil {
		t.Fatal(err)
	}
	first, second := e2e.NewRelayMessage(1), e2e.NewRelayMessage(2)
	first.Key = `"a+b&c\"`
	sent, err := c.Send(t.Context(), first)
	if err != nil || sent.Replayed {
		t.Fatalf("Send: got %+v, %v; want a new notification", sent, err)
	}
	reused := e2e.NewRelayMessage(3)
	reused.Key = first.Key
	results, err := c.SendBatch(t.Context(), []sdk.Message{first, reused, second})
	if e, ok := errors.AsType[*sdk.Error](err); !ok || e.Code != notifier.CodeKeyReused || e.ID != sent.ID.String() {
		t.Errorf("SendBatch: got %v, want key_reused with the original ID", err)
	}
	if results[0].ID != sent.ID || !results[0].Replayed || results[1].Err == nil || results[2].Err != nil {
		t.Errorf("SendBatch: got %+v, want a replay, an error and a new notification", results)
	}
	if n, err := c.GetByKey(t.Context(), first.Key); err != nil || n.ID != sent.ID {
		t.Errorf("GetByKey: got %+v, %v", n, err)
	}
	if n, err := c.Get(t.Context(), results[2].ID); err != nil || n.Key != second.Key {
		t.Errorf("Get: got %+v, %v", n, err)
	}
	if _, err := c.GetByKey(t.Context(), "unused"); !errors.Is(err, sdk.ErrNotFound) {
		t.Errorf("GetByKey: got %v, want ErrNotFound", err)
	}
	// This message is within the JSON parser's depth limit only until it is put in a batch.
	deep := strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000)
	valid, _ := json.Marshal(second)
	results, err = c.SendBatchJSON(t.Context(), []json.RawMessage{[]byte(deep), []byte("{},{}"), nil, valid})
	if e, ok := errors.AsType[*sdk.Error](err); !ok || e.WholeBatch || !results[3].Replayed {
		t.Errorf("SendBatchJSON: got %v, want only the invalid messages to fail", err)
	}
	e2e.WantRelayed(t, s, sim, map[string]int{first.To.APNs[0].Token: 1, second.To.APNs[0].Token: 1})
}
