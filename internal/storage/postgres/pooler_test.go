package postgres_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// ignoreParameters makes PgBouncer ignore the nodes' startup parameters, the usual fix when it rejects them.
const ignoreParameters = "ignore_startup_parameters = statement_timeout, lock_timeout, idle_in_transaction_session_timeout, synchronous_commit, " +
	"enable_seqscan, enable_bitmapscan, enable_mergejoin, plan_cache_mode, jit, max_parallel_workers_per_gather"

// The ledger can be migrated repeatedly and used with every pooling mode. Audit reports each resulting
// weakness by its name in accepted_settings.
func TestPooler_Modes(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	server := servertest.NewPostgres(t)
	execSQL(t, server.URL(), `CREATE ROLE test_node LOGIN`)
	for name, c := range map[string]struct {
		settings  []string
		role, url string
		want      string
	}{
		"none":                              {url: "?"},
		"by session":                        {settings: []string{"pool_mode = session"}, url: "?"},
		"by session, dropping settings":     {settings: []string{"pool_mode = session", ignoreParameters}, url: "?"},
		"by transaction":                    {settings: []string{"pool_mode = transaction"}, url: "?", want: "statement_timeout pooler"},
		"by transaction, dropping settings": {settings: []string{"pool_mode = transaction", ignoreParameters}, url: "?", want: "statement_timeout pooler"},
		"by transaction, with node.sql": {settings: []string{"pool_mode = transaction"}, url: "?", want: "pooler",
			role: `ALTER ROLE test_node SET statement_timeout = '1min'; ALTER ROLE test_node SET lock_timeout = '1min'; ALTER ROLE test_node SET idle_in_transaction_session_timeout = '1min'`},
		"parameters of the pool": {url: "?pool_max_conns=3&pool_min_conns=1&pool_max_conn_lifetime=1h&pool_max_conn_idle_time=1m&pool_health_check_period=1m&"},
		"no time-out by the URL": {url: "?statement_timeout=0&", want: "statement_timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			owner, err := server.CreateDatabase()
			if err != nil {
				t.Fatal(err)
			}
			through := func(url string) string { return strings.Replace(url, "?", c.url, 1) }
			if c.settings != nil {
				b := servertest.NewPgBouncer(t, server, c.settings...)
				through = func(url string) string { return b.URL(url) }
			}
			for _, want := range []bool{true, false, false} {
				applied, err := postgres.Migrate(t.Context(), through(owner))
				if err != nil || len(applied) > 0 != want {
					t.Fatalf("migrate: got %q, %v, want it done the first time", applied, err)
				}
			}
			execSQL(t, owner, `GRANT ALL ON ALL TABLES IN SCHEMA public TO test_node; GRANT EXECUTE ON FUNCTION delete_expired_records, make_partitions, drop_partitions TO test_node`)
			execSQL(t, server.URL(), `ALTER ROLE test_node RESET ALL; `+c.role)
			l, err := postgres.Open(t.Context(), through(withUser(t, "test_node", owner)))
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
				deliverBatches(t, l, string(order), order)
			}
			if err := l.Spent(t.Context(), time.Now().Add(-time.Hour), func(ledger.Spent) error { return nil }); err != nil {
				t.Error(err)
			}
			if _, _, err := l.TryDrop(t.Context(), 24*time.Hour); err != nil {
				t.Error(err)
			}
			if err := ledgertest.RunJobs(t.Context(), l.RecordRetention(24*time.Hour)); err != nil {
				t.Fatal(err)
			}
			checkInvariants(t, l)
			weak, err := l.Audit(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, w := range weak {
				got = append(got, w.Setting)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// deliverBatches sends three batches of deliveries with their receipts, so that prepared statements are reused.
func deliverBatches(t *testing.T, l *postgres.Ledger, prefix string, order notifier.Order) {
	t.Helper()
	for round := range 3 {
		sent := sendAll(t, l, prefix+string(rune('a'+round)), 5, order)
		markDelivered(t, l, sent)
		if n, err := l.Notification(t.Context(), "shop", sent[0].ID.Notification); err != nil || n.Key == "" {
			t.Fatalf("got %+v, %v", n, err)
		}
	}
}

// sendAll accepts n deliveries and completes them as sent.
func sendAll(t *testing.T, l *postgres.Ledger, prefix string, n int, order notifier.Order) []ledger.Leased {
	t.Helper()
	return sendIntents(t, l, newIntents(prefix, n, order))
}

// sendIntents takes notifications from newIntents through all transitions to sent.
func sendIntents(t *testing.T, l *postgres.Ledger, intents []ledger.Intent) []ledger.Leased {
	t.Helper()
	n, order := len(intents), intents[0].Order
	if _, err := l.Accept(t.Context(), intents); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, n, "me")
	if err != nil || len(leased) != n {
		t.Fatalf("lease: got %d, %v; want %d", len(leased), err, n)
	}
	var permits []ledger.Permit
	var ends []ledger.Completion
	for _, d := range leased {
		permits = append(permits, ledger.Permit{LeaseID: d.LeaseID(), For: time.Minute})
		ends = append(ends, ledger.Completion{LeaseID: d.LeaseID(), State: notifier.StateSent, Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent}})
	}
	if order == notifier.OrderClaimFirst {
		if _, err := l.Permit(t.Context(), "me", permits); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := l.Complete(t.Context(), "me", ends); err != nil {
		t.Fatal(err)
	}
	return leased
}

// Some managed services reject WAL queries. Aurora requires logical replication for them, and other
// services require a superuser.
func TestOpen_WALFunctionsUnavailable(t *testing.T) {
	t.Parallel()
	const raise = `SET allow_system_table_mods = on;
		CREATE OR REPLACE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql AS $$ BEGIN RAISE 'wal_level must be set to logical' USING ERRCODE = '%s'; END $$;
		CREATE OR REPLACE FUNCTION pg_catalog.pg_control_checkpoint(OUT checkpoint_lsn pg_lsn, OUT redo_lsn pg_lsn, OUT redo_wal_file text, OUT timeline_id integer,
			OUT prev_timeline_id integer, OUT full_page_writes boolean, OUT next_xid text, OUT next_oid oid, OUT next_multixact_id xid, OUT next_multi_offset xid,
			OUT oldest_xid xid, OUT oldest_xid_dbid oid, OUT oldest_active_xid xid, OUT oldest_multi_xid xid, OUT oldest_multi_dbid oid,
			OUT oldest_commit_ts_xid xid, OUT newest_commit_ts_xid xid, OUT checkpoint_time timestamptz)
			RETURNS record LANGUAGE plpgsql AS $$ BEGIN RAISE 'wal_level must be set to logical' USING ERRCODE = '%s'; END $$`
	for name, forbid := range map[string]string{
		"wal_level is not logical": strings.ReplaceAll(raise, "%s", "55000"),
		"not supported":            strings.ReplaceAll(raise, "%s", "0A000"),
		"no such function":         strings.ReplaceAll(raise, "%s", "42883"),
		"for superusers alone":     `REVOKE ALL ON FUNCTION pg_control_checkpoint(), pg_current_wal_lsn() FROM PUBLIC`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			owner := privateDatabase(t)
			node := nodeRoleURL(t, owner)
			execSQL(t, owner, forbid)
			l := openTestLedger(t, node)
			first := wantKnownMark(t, l, "")
			acceptOne(t, l, "a")
			if next := wantKnownMark(t, l, first); next == first || next == "" {
				t.Errorf("got the mark %q after %q, want it moved on", next, first)
			}
		})
	}
}

// Migrate and Open both explain that the server is read-only.
func TestOpen_ReadOnly(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = on', current_database()); END $$`)
	_, migrating := postgres.Migrate(t.Context(), url)
	l, opening := postgres.Open(t.Context(), url)
	if opening == nil {
		l.Close()
	}
	for name, err := range map[string]error{"migrate": migrating, "open": opening} {
		if err == nil || !strings.Contains(err.Error(), "connect to a writable primary") {
			t.Errorf("%s: got %v, want what to do", name, err)
		}
	}
}
