package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// diskFullSQL makes every insert of a notification fail as if the disk were full.
const diskFullSQL = `CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$
	BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = '53100'; END $$;
	CREATE TRIGGER no_room BEFORE INSERT ON notification FOR EACH ROW EXECUTE FUNCTION no_room()`

// With the nodes' role, Probe fails under the same conditions as Accept, and recovers with it.
func TestProbe_FailsLikeAccept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ refuse, allow, state string }{
		"a full disk":       {diskFullSQL, `DROP TRIGGER no_room ON notification`, "53100"},
		"no right to keys":  {`REVOKE INSERT ON idem FROM notifier_node`, `GRANT INSERT ON idem TO notifier_node`, insufficientPrivilege},
		"no right to facts": {`REVOKE INSERT ON delivery FROM notifier_node`, `GRANT INSERT ON delivery TO notifier_node`, insufficientPrivilege},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			owner := privateDatabase(t)
			l := openTestLedger(t, nodeRoleURL(t, owner))
			if err := l.Probe(t.Context()); err != nil {
				t.Fatal(err)
			}
			execSQL(t, owner, c.refuse)
			var evidence *pgconn.PgError
			if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); !errors.As(err, &evidence) || evidence.Code != c.state {
				t.Errorf("accept: got %v, want %s", err, c.state)
			}
			if err := l.Probe(t.Context()); !errors.As(err, &evidence) || evidence.Code != c.state {
				t.Errorf("probe: got %v, want %s", err, c.state)
			}
			execSQL(t, owner, c.allow)
			if err := l.Probe(t.Context()); err != nil {
				t.Error(err)
			}
			acceptOne(t, l, "b")
			checkInvariants(t, l)
		})
	}
}

// A host may be suspended for longer than partitions are created in advance.
func TestProbe_CreatesMissingPartition(t *testing.T) {
	t.Parallel()
	clock := ledgertest.NewClock()
	l := openTestLedger(t, nodeRoleURL(t, privateDatabase(t)), postgres.WithClock(clock.Now))
	clock.Add(5000 * 24 * time.Hour)
	if err := l.Probe(t.Context()); err != nil {
		t.Error(err)
	}
}

// Like a real commit, Probe blocks while a synchronous standby is missing. The setting is server-wide,
// so the test has its own server.
func TestProbe_WaitsForTheStandby(t *testing.T) {
	t.Parallel()
	server := servertest.NewPostgres(t)
	l := openTestLedger(t, createMigratedDatabase(t, server))
	if err := l.Probe(t.Context()); err != nil {
		t.Fatal(err)
	}
	execSQL(t, server.URL(), `ALTER SYSTEM SET synchronous_standby_names = 'nobody'`)
	execSQL(t, server.URL(), `SELECT pg_reload_conf()`)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	conn := connectDirectly(t, server.URL())
	probed := make(chan error, 1)
	probe := func() { probed <- l.Probe(ctx) }
	go probe()
	for waits := false; !waits; {
		select {
		case err := <-probed: // the backend had not reloaded the setting yet
			if err != nil {
				t.Fatalf("the probe did not wait for a standby that is not there: %v", err)
			}
			go probe()
		default:
		}
		if err := conn.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')`).Scan(&waits); err != nil {
			t.Fatal(err)
		}
	}
	cancel()
	if err := <-probed; err == nil {
		t.Error("the probe did not fail, although its commit still waited")
	}
}
