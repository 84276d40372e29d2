package postgres_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const insufficientPrivilege = "42501"

// withRoles holds the URLs of the databases in which roles.sql has run.
var withRoles sync.Map

// nodeRoleURL runs roles.sql twice, as after two migrations, and returns the database's URL for a login
// with the nodes' role.
func nodeRoleURL(t *testing.T, owner string) string {
	t.Helper()
	roles, err := os.ReadFile("../../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	if _, done := withRoles.Load(owner); !done {
		for range 2 {
			execSQL(t, owner, string(roles))
		}
		execSQL(t, servertest.SharedPostgres(t).URL(), createRoleSQL("test_node", "LOGIN IN ROLE notifier_node"))
		withRoles.Store(owner, true)
	}
	return withUser(t, "test_node", owner)
}

// createRoleSQL returns SQL that creates a role if it is missing. It takes a lock, because parallel tests
// share the server's roles.
func createRoleSQL(name, options string) string {
	return fmt.Sprintf(`DO $$ BEGIN
		PERFORM pg_advisory_xact_lock(hashtextextended('test roles', 0));
		IF NOT EXISTS (SELECT 1 FROM pg_roles WHERE rolname = '%[1]s') THEN
			CREATE ROLE %[1]s %[2]s;
		END IF;
	END $$`, name, options)
}

func execSQL(t *testing.T, url, statements string) {
	t.Helper()
	if _, err := connectDirectly(t, url).Exec(t.Context(), statements); err != nil {
		t.Fatal(err)
	}
}

func withUser(t *testing.T, login, address string) string {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.User(login)
	return u.String()
}

func connectDirectly(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// The nodes' role suffices for every transition (see TestLedger), but cannot modify history.
func TestRoles_ANodeCannotChangeWhatHasHappened(t *testing.T) {
	t.Parallel()
	owner := pooledDatabase(t)
	node := nodeRoleURL(t, owner)
	l := openTestLedger(t, node)
	if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	done := []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent}}}
	if got, err := l.Complete(t.Context(), "me", done); err != nil || got[0].Verdict != ledger.VerdictDone {
		t.Fatalf("complete: got %+v, %v", got, err)
	}
	c := connectDirectly(t, node)
	for _, statement := range []string{
		`UPDATE outcome SET state = 'expired'`, `DELETE FROM outcome`, `TRUNCATE outcome`, `SELECT 1 FROM outcome FOR UPDATE`,
		`UPDATE attempt_end SET maybe = false`, `DELETE FROM attempt_end`,
		`UPDATE evidence SET outcome = 'sent'`, `DELETE FROM evidence`,
		`UPDATE notification SET fingerprint = ''`, `DELETE FROM notification`,
		`UPDATE delivery SET address = 'x'`, `DELETE FROM delivery`,
		`UPDATE idem SET nid = gen_random_uuid()`, `UPDATE lane SET account = 'x'`, `UPDATE terms SET body = 'x'`,
		`UPDATE meta SET ledger_id = gen_random_uuid()`, `UPDATE schema_version SET version = 99`, `DELETE FROM pause`,
		`UPDATE receipt SET body = ''`,
		`DELETE FROM suppression`, `UPDATE suppression SET subject = ''`,
		`CREATE TABLE mine (a int)`, `CREATE SCHEMA mine`, `DROP TABLE evidence`, `ALTER TABLE queue ADD x int`,
		`DELETE FROM outcome_` + time.Now().UTC().Format("20060102"),
	} {
		if _, err := c.Exec(t.Context(), statement); !isPermissionDenied(err) {
			t.Errorf("%s: got %v, want it refused for want of a right", statement, err)
		}
	}
	checkInvariants(t, l)
	if _, err := l.Audit(t.Context()); err != nil {
		t.Errorf("audit: %v", err)
	}
}

// A node can revoke dashboard sessions and prune outdated revocations.
func TestRoles_NodeRevokesSessions(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, nodeRoleURL(t, pooledDatabase(t)))
	outdated, revoked, active := [32]byte{1}, [32]byte{2}, [32]byte{3}
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	ctx := t.Context()
	if err := errors.Join(l.RevokeSession(ctx, outdated, past), l.RevokeSession(ctx, revoked, future), l.RevokeSession(ctx, revoked, future)); err != nil {
		t.Fatal(err)
	}
	for digest, want := range map[[32]byte]bool{outdated: false, revoked: true, active: false} {
		if got, err := l.SessionRevoked(ctx, digest); err != nil || got != want {
			t.Errorf("session %d: got revoked=%t, %v; want %t", digest[0], got, err, want)
		}
	}
}

func isPermissionDenied(err error) bool {
	var e *pgconn.PgError
	// "must be owner" errors have this code too.
	return errors.As(err, &e) && e.Code == insufficientPrivilege
}

// All nodes of a ledger share the secret for unsubscribe links. Readers cannot see it, because they
// could forge links.
func TestLinkSecret_IsForTheNodesOfOneLedger(t *testing.T) {
	t.Parallel()
	server, owner := servertest.SharedPostgres(t), pooledDatabase(t)
	first, second, other := openTestLedger(t, owner).LinkSecret(), openTestLedger(t, nodeRoleURL(t, owner)).LinkSecret(), openTestLedger(t, createMigratedDatabase(t, server)).LinkSecret()
	if len(first) != 32 || !bytes.Equal(first, second) || bytes.Equal(first, other) {
		t.Errorf("got %x, on another node %x, in another ledger %x; want 32 bytes, the same, and others", first, second, other)
	}
	execSQL(t, server.URL(), createRoleSQL("test_reader", "LOGIN IN ROLE notifier_reader"))
	c := connectDirectly(t, withUser(t, "test_reader", owner))
	if _, err := c.Exec(t.Context(), `SELECT 1 FROM suppression`); err != nil {
		t.Errorf("a reader looks at suppressions: %v", err)
	}
	if _, err := c.Exec(t.Context(), `SELECT secret FROM link_secret`); !isPermissionDenied(err) {
		t.Errorf("a reader looks at the secret: got %v, want it refused", err)
	}
}

// Partitions created after roles.sql need no grants, even if the owner is not a superuser.
func TestRoles_NewPartitionsNeedNoGrant(t *testing.T) {
	t.Parallel()
	database := servertest.SharedPostgres(t).Database(t)
	execSQL(t, database, createRoleSQL("test_owner", "LOGIN CREATEROLE"))
	execSQL(t, database, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I OWNER TO test_owner', current_database()); END $$`)
	owner := withUser(t, "test_owner", database)
	if _, err := postgres.Migrate(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	node := nodeRoleURL(t, owner)
	clock := ledgertest.NewClock()
	clock.Add(time.Now().AddDate(0, 0, -200).Sub(clock.Now())) // old enough to be dropped
	l := openTestLedger(t, node, postgres.WithClock(clock.Now))
	clock.Add(40 * 24 * time.Hour)
	if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil { // creates partitions
		t.Fatal(err)
	}
	got, err := l.Accept(t.Context(), newIntents("later", 1, notifier.OrderSendFirst))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := l.Notification(t.Context(), "shop", got[0].ID); err != nil || n.Key == "" {
		t.Errorf("read from a new partition: got %+v, %v", n, err)
	}
	clock.Add(40 * 24 * time.Hour)
	dropped, _, err := l.TryDrop(t.Context(), 60*24*time.Hour)
	if err != nil || len(dropped) == 0 {
		t.Errorf("drop: got %v, %v; want the first days dropped", dropped, err)
	}
}

// With any argument, drop_partitions keeps days that ended less than a day ago or have unfinished deliveries.
func TestRoles_NodeCannotDropLivePartitions(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	node := nodeRoleURL(t, owner)
	clock := ledgertest.NewClock()
	clock.Add(time.Now().AddDate(0, 0, -30).Sub(clock.Now()))
	old := openTestLedger(t, node, postgres.WithClock(clock.Now))
	waiting, err := old.Accept(t.Context(), newIntents("waits", 1, notifier.OrderSendFirst))
	if err != nil {
		t.Fatal(err)
	}
	l := openTestLedger(t, node)
	done, err := l.Accept(t.Context(), newIntents("new", 1, notifier.OrderSendFirst))
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, owner, `DELETE FROM queue; DELETE FROM idem WHERE key LIKE 'new%'`)
	execSQL(t, owner, `INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, 'send_first', false, 'scheduled', 0, '', '', now(), now(), 1, terms, 0, 0, 0, '' FROM delivery WHERE nid = '`+formatUUID(waiting[0].ID)+`'`)
	c := connectDirectly(t, node)
	for range 5 * 40 { // each call drops one of a day's five tables
		if _, err := c.Exec(t.Context(), `SELECT drop_partitions('2999-01-01')`); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range []notifier.ID{waiting[0].ID, done[0].ID} {
		if n, err := l.Notification(t.Context(), "shop", id); err != nil || n.Key == "" {
			t.Errorf("got %+v, %v, want the notification still there", n, err)
		}
	}
}

func formatUUID(id notifier.ID) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// Even without roles.sql, SECURITY DEFINER functions search pg_temp last, so callers cannot shadow the
// ledger's tables.
func TestMigrate_FunctionsSearchTheLedgersSchemaFirst(t *testing.T) {
	t.Parallel()
	const settings = `SELECT proname, array_to_string(proconfig, ' ') FROM pg_proc WHERE prosecdef AND pronamespace = 'public'::regnamespace`
	rows, err := connectDirectly(t, privateDatabase(t)).Query(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	var name, set string
	n := 0
	_, err = pgx.ForEachRow(rows, []any{&name, &set}, func() error {
		if n++; !strings.Contains(set, "search_path=public, pg_temp") {
			t.Errorf("%s is set to %q, want a search path that ends with pg_temp", name, set)
		}
		return nil
	})
	if err != nil || n != 4 {
		t.Errorf("got %d functions, %v, want 4", n, err)
	}
}

// The nodes' role can run Migrate if the schema is current.
func TestMigrate_NothingToDoNeedsNoRights(t *testing.T) {
	t.Parallel()
	node := nodeRoleURL(t, pooledDatabase(t))
	if applied, err := postgres.Migrate(t.Context(), node); err != nil || len(applied) != 0 {
		t.Errorf("got %q, %v, want nothing to do", applied, err)
	}
}

// PUBLIC cannot execute the SECURITY DEFINER functions.
func TestRoles_FunctionsAreNotForEverybody(t *testing.T) {
	t.Parallel()
	owner := pooledDatabase(t)
	nodeRoleURL(t, owner)
	const callable = `SELECT count(*) FROM pg_proc p, aclexplode(p.proacl) a
		WHERE p.proname IN ('make_partitions', 'drop_partitions', 'erase_notifications', 'delete_expired_records') AND a.grantee = 0`
	var n int
	if err := connectDirectly(t, owner).QueryRow(t.Context(), callable).Scan(&n); err != nil || n != 0 {
		t.Errorf("got %d functions that everybody may call, %v; want none", n, err)
	}
}
