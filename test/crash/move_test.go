package crash

import (
	"database/sql"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	_ "modernc.org/sqlite"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/text/phrase"
)

// move is a SQLite server and the Postgres node that replaces it. Neither is running at first.
type move struct {
	*testing.T
	sim       *simulate.Server
	old, node *e2e.Server
	database  string
	// admin is connected to the database.
	admin *pgx.Conn
}

func newMove(t *testing.T) *move {
	t.Helper()
	m := &move{T: t, sim: e2e.StartProviders(t), database: servertest.SharedPostgres(t).Database(t)}
	dir := e2e.WriteInstallation(t, m.sim, 0, map[string]string{
		"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 1), "held_once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0), "held": e2e.QuickPolicy(notifier.OrderSendFirst, 0),
	})
	m.old, m.node = e2e.NewServer(t, testkit.Binary(t), dir), e2e.NewServer(t, testkit.Binary(t), e2e.NodeFolder(t, dir, m.database, servertest.SharedRedis(t).URL()))
	var err error
	if m.admin, err = pgx.Connect(t.Context(), m.database); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.admin.PgConn().Conn().Close() })
	return m
}

func (m *move) args() []string { return []string{"migrate", "-from", "sqlite:" + m.old.LedgerPath()} }

func (m *move) command() *exec.Cmd {
	cmd := exec.Command(m.node.Bin, append(m.args(), "-config", filepath.Join(m.node.Dir, e2e.ConfigName))...)
	cmd.Env = append(cmd.Environ(), e2e.ListenVariable+"="+e2e.AnyPort)
	return cmd
}

func (m *move) execPostgres(statements string) {
	m.Helper()
	if _, err := m.admin.Exec(m.Context(), statements); err != nil {
		m.Fatal(err)
	}
}

func (m *move) execSQLite(statements string) {
	m.Helper()
	db, err := sql.Open("sqlite", m.old.LedgerPath())
	if err == nil {
		defer db.Close()
		_, err = db.Exec(statements)
	}
	if err != nil {
		m.Fatal(err)
	}
}

// killAt takes a lock, and kills a move that waits for it. If abort is false, the statement that waited still finishes.
func (m *move) killAt(lock string, abort bool) {
	m.Helper()
	const blocked = ` FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))`
	m.execPostgres(`BEGIN; ` + lock)
	cmd := m.command()
	if err := servertest.Start(cmd); err != nil {
		m.Fatal(err)
	}
	await := func(what, condition string) {
		testkit.Eventually(m.T, what, func() (holds bool) {
			return m.admin.QueryRow(m.Context(), `SELECT `+condition).Scan(&holds) == nil && holds
		})
	}
	await("the move waits for "+lock, `EXISTS (SELECT`+blocked+`)`)
	_, _ = cmd.Process.Kill(), cmd.Wait()
	if abort {
		m.execPostgres(`SELECT pg_terminate_backend(pid, 60000)` + blocked)
	}
	m.execPostgres(`ROLLBACK`)
	await("the move's session has ended", `NOT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'notifier migrate')`)
}

// The move is killed at each of its steps. At most one ledger can be served after each, and every message is sent once.
func TestMove_KilledAtEachStep(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	m := newMove(t)
	var messages []e2e.Message
	var ids []string
	// serveSQLite sends one message and leaves two waiting.
	serveSQLite := func() {
		m.old.Start()
		for _, typ := range []string{"held", "held_once", "once"} {
			if len(ids) < 2 {
				e2e.CLIFor(t, m.old).MustRun("pause", "-type", typ)
			}
			messages = append(messages, e2e.MessageTo(m.sim, typ, "webhook", len(ids)))
			ids = append(ids, m.old.MustSend(messages[len(ids)], false))
		}
		m.old.AwaitFinished(ids[len(ids)-1:])
		m.old.Kill() // leaves commits in the write-ahead log
	}
	serveSQLite()
	// An idle node leaves rows in the ledger, and tells Redis that its counts are complete.
	m.node.Args = []string{"-migrate"}
	m.node.Start()
	expectExit(t, m.node.Dir, 1, "nodes are connected", m.args()...)
	m.node.Stop()
	m.node.Args = nil

	m.killAt(`LOCK link_secret`, false)
	serveSQLite()
	for _, lock := range []string{`SELECT pg_advisory_xact_lock(hashtextextended('notifier partitions', 0))`, `LOCK outcome IN SHARE MODE`, `LOCK meta IN SHARE MODE`} {
		m.killAt(lock, false)
		expectExit(t, m.node.Dir, 1, "a move into this ledger is running or was interrupted", "serve")
		serveSQLite()
	}
	m.old.Start()
	before := m.old.AwaitFinished(ids[2:3])
	expectExit(t, m.node.Dir, 1, "ledger is in use", m.args()...)
	m.old.Stop()

	const commitLock = `SELECT pg_advisory_xact_lock(1)`
	m.execPostgres(`CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END $$;
		CREATE CONSTRAINT TRIGGER wait AFTER UPDATE ON meta INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait()`)
	other := e2e.NodeFolder(t, e2e.WriteInstallation(t, m.sim, 0, nil), servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
	m.killAt(commitLock, true)
	expectExit(t, m.node.Dir, 1, "a move into this ledger is running or was interrupted", "serve")
	expectExit(t, m.old.Dir, 1, "was interrupted", "serve")
	m.killAt(commitLock, false)
	expectExit(t, m.old.Dir, 1, "was interrupted", "serve")
	expectExit(t, other, 1, "was interrupted", m.args()...)

	m.node.Start()
	expectExit(t, m.node.Dir, 0, "already moved", m.args()...)
	where := "was moved to " + strings.NewReplacer("postgres@", "", "?sslmode=disable", "").Replace(m.database)
	expectExit(t, m.old.Dir, 1, where, "serve")
	expectExit(t, m.old.Dir, 1, where, "backup", "-")
	expectExit(t, other, 1, where, m.args()...)

	if diff := cmp.Diff(before, m.node.AwaitFinished(ids[2:3])); diff != "" {
		t.Errorf("a timeline changed (-SQLite +Postgres):\n%s", diff)
	}
	for i, message := range messages {
		if id, status, err := m.node.Post(message); id != ids[i] || status != http.StatusOK {
			t.Errorf("replay: got %s, %d, %v; want %s", id, status, err, ids[i])
		}
	}
	again := messages[2]
	again.Key = "again"
	if n := m.node.AwaitFinished([]string{m.node.MustSend(again, false)})[0]; n.Deliveries[0].Reason != notifier.ReasonCapped {
		t.Errorf("a second message to one recipient: got %s, want it capped", n.State)
	}
	for _, pause := range activePauses(t, m.node) {
		e2e.CLIFor(t, m.node).MustRun("resume", pause)
	}
	m.node.AwaitFinished(append(ids, m.node.MustSend(e2e.MessageTo(m.sim, "held", "webhook", len(ids)), false)))
	m.node.Stop()
	expectEachSentOnce(t, m.sim, len(ids)+1)
	(&e2e.Cluster{T: t, Database: m.database}).CheckLedger()
}

// A moved backup stays protected, and values that Postgres cannot store or read fail at most their own delivery.
func TestMove_DamagedBackupThroughAPooler(t *testing.T) {
	t.Parallel()
	m := newMove(t)
	m.old.Start()
	ids := []string{m.old.MustSend(e2e.MessageTo(m.sim, "once", "webhook", 0), false)}
	m.old.AwaitFinished(ids)
	e2e.CLIFor(t, m.old).MustRun("pause", "-type", "held")
	for i := range 3 {
		ids = append(ids, m.old.MustSend(e2e.MessageTo(m.sim, "held", "webhook", 1+i), false))
	}
	m.old.Stop()
	m.execSQLite(`UPDATE outcome SET provider_status = CAST(x'6100ff' AS TEXT);
		UPDATE delivery SET address = 'text' WHERE d = 3; UPDATE delivery SET content = x'28b52ffd00' WHERE d = 4`)
	backup := filepath.Join(t.TempDir(), "copy.db")
	expectExit(t, m.old.Dir, 0, "backed up", "backup", backup)

	pooled := servertest.NewPgBouncer(t, servertest.SharedPostgres(t), "pool_mode = transaction").URL(m.database)
	owner := e2e.NodeFolder(t, e2e.WriteInstallation(t, m.sim, 0, nil), pooled, servertest.SharedRedis(t).URL())
	expectExit(t, owner, 0, "retention.records", "migrate", "-from", "sqlite:"+backup)
	expectExit(t, owner, 1, "already has notifications, pauses", m.args()...)

	m.node.Start()
	(&e2e.Cluster{Nodes: []*e2e.Server{m.node}}).AwaitDegraded(t, string(notifier.PauseRewound))
	for _, pause := range activePauses(t, m.node) {
		e2e.CLIFor(t, m.node).MustRun("resume", pause)
	}
	for i, n := range m.node.AwaitFinished(ids) {
		if (n.State == notifier.StateSent) != (i < 2) || i >= 2 && n.Deliveries[0].Reason != notifier.ReasonBadContent {
			t.Errorf("message %d is %s, want only the intact ones sent", i, n.State)
		}
	}
	expectEachSentOnce(t, m.sim, 2)
}

func TestMove_BadInput(t *testing.T) {
	t.Parallel()
	embedded := e2e.WriteInstallation(t, e2e.StartProviders(t), 0, nil)
	shared := e2e.NodeFolder(t, embedded, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
	testkit.WriteFiles(t, embedded, map[string]string{"notifier.db": "", "notes.txt": strings.Repeat("text ", 100)})
	from := "sqlite:" + embedded
	expectExit(t, shared, 2, "must be sqlite:FILE", "migrate", "-from", "notifier.db")
	expectExit(t, shared, 2, "cannot be combined", "migrate", "-from", from, "-events")
	expectExit(t, shared, 2, "cannot be combined", "migrate", "-from", from, "-print-roles")
	expectExit(t, embedded, 1, "needs a Postgres ledger", "migrate", "-from", from)
	expectExit(t, shared, 1, "no such file", "migrate", "-from", from+"/typo.db")
	expectExit(t, shared, 1, "not a database", "migrate", "-from", from+"/notes.txt")
	expectExit(t, shared, 1, "not a notifier ledger", "migrate", "-from", from+"/notifier.db")
	expectExit(t, embedded, 1, "not a notifier ledger", "backup", "-")
}

// TestMove_AtScale moves 30 days of notifications, of which a tenth are waiting.
func TestMove_AtScale(t *testing.T) {
	e2e.RequireFullRun(t)
	sizes, days := []int{100}, 2
	if e2e.Measured {
		sizes, days = []int{100_000, 1_000_000}, 30
	}
	for _, size := range sizes {
		m := newMove(t)
		m.old.Start()
		email := e2e.MessageTo(m.sim, "once", "email", 0)
		email.Data["text"] = strings.Repeat("Your order has shipped. ", 20)
		m.old.AwaitFinished([]string{m.old.MustSend(email, false)})
		m.old.Stop()
		m.execSQLite(fmt.Sprintf(seedLedgerSQL, size, days))

		cmd, began := m.command(), time.Now()
		out, err := cmd.CombinedOutput()
		took, peakMB := time.Since(began), cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss*1024/1e6
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		t.Logf("%d notifications: %.1f s, %.1f s of CPU in the command, at most %d MB", size, took.Seconds(), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), peakMB)
		// The figure is an upper bound, because Linux counts the parent's memory before exec.
		if e2e.Measured && peakMB >= 200 {
			t.Errorf("got %d MB, want less than 200 MB", peakMB)
		}
		for table, want := range map[string]int{"notification": size, "idem": size, "delivery": size, "outcome": size - size/10, "later": size / 10} {
			var got int
			if err := m.admin.QueryRow(t.Context(), `SELECT count(*) FROM `+table).Scan(&got); err != nil || got != want || !strings.Contains(string(out), fmt.Sprintf("copied %s to %s\n", phrase.Count(want, "row"), table)) {
				t.Errorf("%s: got %d rows, %v, want %d, also in the progress:\n%s", table, got, err, want, out)
			}
		}
	}
}

// seedLedgerSQL copies a ledger's only notification until there are %[1]d, spread over the next %[2]d days.
const seedLedgerSQL = `PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -20000; BEGIN;
	WITH RECURSIVE i(n) AS (SELECT 2 UNION ALL SELECT n + 1 FROM i WHERE n < %[1]d)
	INSERT INTO notification (n, nid, deliveries, tenant, key, type, recipient, send_order, policy_version, fingerprint, parts, accepted_at, send_at, expires_at)
		SELECT i.n, unhex(printf('%%012x', accepted_at / 1000 + i.n * 86400000 * %[2]d / %[1]d) || hex(randomblob(10))), 1, tenant, 'order-' || i.n, type, 'u_' || i.n, send_order,
			policy_version, fingerprint, parts, accepted_at, send_at, expires_at FROM i, (SELECT * FROM notification LIMIT 1);
	INSERT INTO idem (tenant, key, n, keep_until) SELECT tenant, key, n, expires_at FROM notification WHERE n > 1;
	INSERT INTO delivery (d, lane, terms, caps, address, content, collapse_id, effect_key, send_at)
		SELECT n, lane, terms, caps, address, content, collapse_id, effect_key, d.send_at FROM notification, (SELECT * FROM delivery LIMIT 1) d WHERE n > 1;
	INSERT INTO outcome (nid, ordinal, d, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
			provider_status, provider_id, started_at, unit, spent_at)
		SELECT x.nid, 0, n, o.send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
			provider_status, provider_id, started_at, unit, spent_at FROM notification x, (SELECT * FROM outcome LIMIT 1) o WHERE n > 1 AND n %% 10 > 0;
	INSERT INTO queue (nid, ordinal, d, lane, send_order, capped, state, reason, timed, fence, owner, ended, leased_at, lease_until, due, expires_at, tries, maybe, fails, cancel)
		SELECT nid, 0, n, (SELECT lane FROM delivery LIMIT 1), send_order, 1, 'pending', 'scheduled', 1, 0, '', '', 0, 0, expires_at - 1, expires_at, 0, 0, 0, ''
		FROM notification WHERE n %% 10 = 0;
	COMMIT`
