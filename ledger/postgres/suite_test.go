package postgres_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/ledger/ledgertest"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// Every transition keeps its promise, and a node's rights are enough for it.
func TestLedger(t *testing.T) {
	t.Parallel()
	// Not the databases of the other tests: the suite has a time of its own, and
	// what a statement costs grows with the days that a database has tables for.
	pool := emptied{make: func(t *testing.T) string {
		url := migrate(t, servertest.SharedPostgres(t))
		captureEvents(t, url, true)
		// Days that no row gets to are there by name only.
		run(t, url, `SELECT make_partitions('2026-11-30', '2026-12-03');
			DO $$ DECLARE name text; BEGIN
				FOR name IN SELECT base || to_char(day, '_YYYYMMDD') FROM generate_series('2026-12-04'::date, '2026-12-08', '1 day') AS day,
					unnest(ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence']) AS base LOOP
					EXECUTE format('CREATE TABLE %I ()', name);
				END LOOP; END $$`)
		return url
	}}
	ledgertest.Run(t, func(t *testing.T, now func() time.Time) ledgertest.Ledger {
		url := pool.take(t)
		return open(t, asNode(t, url), postgres.WithClock(now))
	})
}

// migrated returns a database with the schema and nothing in it, for a test that
// leaves the schema as it is: other tests use it later.
func migrated(t *testing.T) string {
	t.Helper()
	return reused.take(t)
}

var reused = emptied{make: own}

// emptied is databases that tests use one after the other. To make one takes most
// of a second of processor time, to empty one a hundredth of that.
type emptied struct {
	make func(*testing.T) string
	mu   sync.Mutex
	free []*pgx.Conn // a connection to each that no test uses
}

func (p *emptied) take(t *testing.T) string {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	var c *pgx.Conn
	if n := len(p.free); n > 0 {
		c, p.free = p.free[n-1], p.free[:n-1]
	} else {
		var err error
		if c, err = pgx.Connect(t.Context(), p.make(t)); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { p.give(t, c) })
	return c.Config().ConnString()
}

func (p *emptied) give(t *testing.T, c *pgx.Conn) {
	// What a long queue leaves behind is read a slice at a time by those who sweep
	// after it: the next test is to find a short one.
	const empty = `TRUNCATE q; DELETE FROM fanout; DELETE FROM entity; DELETE FROM route;
		DELETE FROM retention_deferred; UPDATE retention_cursor SET nid = DEFAULT;
		DELETE FROM region; DELETE FROM idem; DELETE FROM notification; DELETE FROM delivery; DELETE FROM later; DELETE FROM outcome; DELETE FROM attempt_end;
		DELETE FROM event; DELETE FROM event_inbox; DELETE FROM event_feed;
		DELETE FROM evidence; DELETE FROM receipt; DELETE FROM directory; DELETE FROM tally; DELETE FROM tally_added; DELETE FROM revoked_session; DELETE FROM pause; DELETE FROM suppression; UPDATE mark SET n = 0, recent = '{}'`
	if t.Failed() {
		return // whatever is in it, no other test is to meet it
	}
	if _, err := c.Exec(context.Background(), empty); err != nil {
		t.Errorf("empty a database: %v", err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, c)
}

// template is a database with the schema and the days that whoever opens a ledger
// makes. Nobody is connected to it.
var template struct {
	sync.Mutex
	url string
}

// own is migrated for a test that changes tables, rights or days, or that counts
// what a long table costs: no other test gets its database. It is a copy, so that
// its ledger has the id and the secret of the others.
func own(t *testing.T) string {
	t.Helper()
	template.Lock()
	defer template.Unlock()
	server := servertest.SharedPostgres(t)
	if template.url == "" {
		url := migrate(t, server)
		c, err := pgx.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Exec(t.Context(), `SELECT make_partitions(current_date - 1, current_date + 7)`)
		if c.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		template.url = url
	}
	url, err := server.CopyDatabase(template.url)
	if err != nil {
		t.Fatal(err)
	}
	return url
}

// migrate makes a database and puts the schema into it.
func migrate(t *testing.T, server *servertest.Postgres) string {
	t.Helper()
	url, err := server.CreateDatabase()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	return url
}
