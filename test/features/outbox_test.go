package features

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// insertRows adds outbox rows of an age, each for the email address of its number.
func insertRows(t *testing.T, database string, first, last int, age string) {
	e2e.ExecSQL(t, database, fmt.Sprintf(`INSERT INTO notifier_outbox (message, created_at)
		SELECT json_build_object('key', 'k' || n, 'type', 'note', 'recipient', 'u' || n, 'to', json_build_object('email', 'r' || n || '@example.com'),
			'data', json_build_object('text', 'hi')), now() - interval '%s' FROM generate_series(%d, %d) n`, age, first, last))
}

func awaitRows(t *testing.T, database, condition string, want int64) {
	t.Helper()
	testkit.Eventually(t, fmt.Sprint(want, " rows have ", condition), func() bool {
		return e2e.QueryNumber(t, database, "SELECT count(*) FROM notifier_outbox WHERE "+condition) == want
	})
}

func awaitStatusText(t *testing.T, node *e2e.Server, want string) {
	t.Helper()
	testkit.Eventually(t, "/statusz has "+want, func() bool {
		_, body := node.ReadStatus("")
		return strings.Contains(body, want)
	})
}

// A broken outbox stops the heartbeat, but neither the start nor the API. Both recover without a restart.
func TestOutbox_RaisesAndEndsTheAlarm(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	app := servertest.SharedPostgres(t).Database(t)
	var node atomic.Pointer[e2e.Server]
	var heartbeats, whileFailing atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if code, _ := node.Load().ReadStatus(""); code != http.StatusOK {
			whileFailing.Add(1)
		}
		if heartbeats.Add(1) == 1 {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer service.Close()
	o := newAdminShell(t)
	o.configure(fmt.Sprintf("outbox: {source: %q}", app))
	node.Store(o.startNode())
	s := node.Load()
	awaitStatusText(t, s, "The outbox is not being forwarded")
	o.configure("heartbeat_url: " + service.URL + "/secret-check-id")
	s.Reload(t)
	s.AwaitFinished(s.MustSendBatch(e2e.PushMessages(o.sim, 0, 1)))
	failures := func() int { return strings.Count(s.ReadLog(), "table notifier_outbox does not exist") }
	testkit.Eventually(t, "a heartbeat was due", func() bool { return failures() > 12 }) // one a second
	if _, ready := s.ReadDegradedComponents(); !ready || s.Metric("notifier_outbox_up") != 0 {
		t.Error("want a ready node whose gauge reports the outbox")
	}

	e2e.ExecSQL(t, app, outbox.Schema)
	insertRows(t, app, 1, 1, "0")
	awaitRows(t, app, "state = 'accepted'", 1)
	testkit.Eventually(t, "a failed heartbeat is retried", func() bool { return heartbeats.Load() == 2 })
	if log := s.ReadLog(); whileFailing.Load() > 0 || !strings.Contains(log, "heartbeat failed") || strings.Contains(log, "secret-check-id") {
		t.Errorf("got %d heartbeats during the alarm, want none, and a logged failure without the URL", whileFailing.Load())
	}
}

// A row that is read again after its idempotency key has expired must not be sent. Only old accepted rows are deleted.
func TestOutbox_OldRows(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	app := servertest.SharedPostgres(t).Database(t)
	e2e.ExecSQL(t, app, outbox.Schema)
	insertRows(t, app, 1, 6000, "8 days")
	insertRows(t, app, 6001, 6001, "6 days")
	e2e.ExecSQL(t, app, "UPDATE notifier_outbox SET state = CASE id WHEN 1 THEN 'dead' ELSE 'accepted' END")
	insertRows(t, app, 6002, 6002, "40 minutes")
	insertRows(t, app, 6003, 6003, "20 minutes")
	o := newAdminShell(t)
	testkit.WriteFiles(t, o.dir, map[string]string{"policies/note.yaml": o.read("policies/note.yaml") + "dedupe_window: 30m\n"})
	o.configure(fmt.Sprintf("outbox: {source: %q, keep: 168h}", app))
	node := o.startNode()
	awaitRows(t, app, "true", 4)
	awaitRows(t, app, "(id, state) IN ((1, 'dead'), (6001, 'accepted'), (6002, 'dead'), (6003, 'accepted'))", 4)
	e2e.WantRelayed(t, node, o.sim, map[string]int{"r6003@example.com": 1})
}

func TestOutbox_ForwardsForItsTenant(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	app := servertest.SharedPostgres(t).Database(t)
	e2e.ExecSQL(t, app, outbox.Schema)
	insertRows(t, app, 1, 1, "0")
	o := newAdminShell(t)
	useKeyOf := func(tenant string) string {
		return "export NOTIFIER_API_KEY=" + lastMatch(keyPattern, o.want(0, "added", "keys add -scopes read -name "+tenant+" -tenant "+tenant))
	}
	other, own := useKeyOf("default"), useKeyOf("acme")
	o.configure(fmt.Sprintf("outbox: {source: %q, tenant: acme}", app))
	o.startNode()
	awaitRows(t, app, "state = 'accepted'", 1)
	o.wantAfter(own, 0, "ntf_", "list")
	if got := o.wantAfter(other, 0, "", "list"); strings.Contains(got, "ntf_") {
		t.Errorf("the tenant default lists %s, want no notification", got)
	}
}

// The API is unavailable from the signal until the next start.
func TestOutbox_HungDatabaseDoesNotDelayAStop(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	server := servertest.SharedPostgres(t)
	app := server.Database(t)
	e2e.ExecSQL(t, app, outbox.Schema)
	proxy := servertest.NewProxy(t, server.Addr())
	o := newAdminShell(t)
	o.configure(fmt.Sprintf("outbox: {source: %q}", proxy.URL(app)))
	node := o.startNode()
	insertRows(t, app, 1, 1, "0")
	awaitRows(t, app, "state = 'accepted'", 1)

	proxy.Blackhole(true)
	time.Sleep(time.Second) // several polls
	began := time.Now()
	node.Stop()
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("the node took %v to stop, want about three seconds", took)
	}
}

// Two nodes share the outbox. A copy of their ledger takes no row while they run, and takes over once they are gone.
func TestOutbox_TwoNodesAndACopy(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newPostgresSite(t, "SUPERUSER")
	s.setUp()
	app := s.server.Database(t)
	e2e.ExecSQL(t, app, outbox.Schema)
	s.configure(fmt.Sprintf("outbox: {source: %q}", app))
	copied := *s.adminShell
	copied.dir = t.TempDir()
	e2e.RequireNoError(t, os.CopyFS(copied.dir, os.DirFS(s.dir)))
	first, second := s.startNode(), s.startNode()
	s.want(0, "backed up", "backup '"+copied.path("ledger.dump")+"'")
	copied.wantAfter("rm ledger-url", 0, "restored", "setup-postgres -database staging -from ledger.dump")

	insertRows(t, app, 1, 300, "0")
	staging := copied.startNode()
	awaitStatusText(t, staging, "another copy of this ledger is running")
	insertRows(t, app, 301, 600, "0")
	awaitRows(t, app, "state = 'accepted'", 600)
	if production, taken := s.count("notifier", "notification"), s.count("staging", "notification"); production != 600 || taken != 0 {
		t.Errorf("production has %d notifications and the copy %d, want 600 and 0", production, taken)
	}

	first.Stop()
	second.Stop()
	insertRows(t, app, 601, 601, "0")
	awaitRows(t, app, "state = 'accepted'", 601)
	if _, body := staging.ReadStatus(""); strings.Contains(body, "outbox") {
		t.Errorf("got %s, want no problem of the outbox", body)
	}
}

// A SQLite copy cannot see production, and its allowlist would suppress every row that it took.
func TestOutbox_RestoredLedgerWithAnAllowlist(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	app := servertest.SharedPostgres(t).Database(t)
	e2e.ExecSQL(t, app, outbox.Schema)
	o := newAdminShell(t)
	o.configure(fmt.Sprintf("outbox: {source: %q}\nonly: ['*@example.com']", app))
	node := o.startNode()
	insertRows(t, app, 1, 1, "0")
	awaitRows(t, app, "state = 'accepted'", 1)
	o.want(0, "backed up", "backup copy.db")
	node.Stop()
	o.want(0, "restored", "restore copy.db")

	insertRows(t, app, 2, 2, "0")
	node = o.startNode()
	awaitStatusText(t, node, "this restored ledger has an allowlist")
	time.Sleep(time.Second) // several polls
	awaitRows(t, app, "state = 'pending'", 1)

	pause := regexp.MustCompile(`pau_\w+`).FindString(o.want(0, "ledger_rewound", "pauses"))
	o.want(0, "", "resume "+pause)
	awaitRows(t, app, "state = 'accepted'", 2)
}
