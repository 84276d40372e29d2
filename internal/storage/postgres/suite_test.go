package postgres_test

import (
	"context"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// laterSeed matches the conformance cases that repeat a randomized case with another seed.
var laterSeed = regexp.MustCompile(`seed_[1-9]\d*$`)

// The conformance suite passes with the nodes' role.
func TestLedger(t *testing.T) {
	t.Parallel()
	runConformanceCases(t, func(name string) bool { return !laterSeed.MatchString(name) })
}

func TestLedger_LaterSeeds(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	runConformanceCases(t, laterSeed.MatchString)
}

func runConformanceCases(t *testing.T, selected func(name string) bool) {
	// The suite has its own databases, because its fake clock needs partitions for other dates, and each extra
	// partition slows statements down.
	pool := databasePool{make: func(t *testing.T) string {
		url := createMigratedDatabase(t, servertest.SharedPostgres(t))
		captureEvents(t, url, true)
		// Empty placeholder tables keep nodes from creating partitions that the suite never uses.
		execSQL(t, url, `SELECT make_partitions('2026-11-30', '2026-12-03');
			DO $$ DECLARE name text; BEGIN
				FOR name IN SELECT base || to_char(day, '_YYYYMMDD') FROM generate_series('2026-12-04'::date, '2026-12-08', '1 day') AS day,
					unnest(ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence']) AS base LOOP
					EXECUTE format('CREATE TABLE %I ()', name);
				END LOOP; END $$`)
		return url
	}}
	open := testkit.Size(newConnectionCache(t).openLedger, openTestLedger)
	ledgertest.Run(t, func(t *testing.T, now func() time.Time) ledgertest.Ledger {
		if !selected(t.Name()) {
			t.Skip("each case runs in either TestLedger or TestLedger_LaterSeeds")
		}
		url := pool.take(t)
		return open(t, nodeRoleURL(t, url), postgres.WithClock(now))
	})
}

// connectionCache lets consecutive tests of a database reuse its connections. Otherwise, a small test spends most of its
// time on starting Postgres processes and planning their statements.
type connectionCache struct {
	mu sync.Mutex
	// owners has the ledger that owns the connections to each URL.
	owners map[string]*postgres.Ledger
}

func newConnectionCache(t *testing.T) *connectionCache {
	c := &connectionCache{owners: map[string]*postgres.Ledger{}}
	t.Cleanup(func() {
		for _, owner := range c.owners {
			owner.Close()
		}
	})
	return c
}

// openLedger returns a new ledger that uses the cached connections to url.
func (c *connectionCache) openLedger(t testing.TB, url string, options ...postgres.Option) *postgres.Ledger {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owners[url] == nil {
		owner, err := postgres.Open(context.Background(), url+longTimeouts, options...)
		if err != nil {
			t.Fatal(err)
		}
		c.owners[url] = owner
	}
	l, err := postgres.OpenWithPoolsOf(t.Context(), c.owners[url], options...)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// pooledDatabase returns an empty, migrated database that later tests reuse. The test must not change its schema.
func pooledDatabase(t *testing.T) string {
	t.Helper()
	return reused.take(t)
}

var reused = databasePool{make: privateDatabase}

// databasePool is a pool of reusable databases. Creating one takes almost a second of CPU time, and
// emptying one about 10 ms.
type databasePool struct {
	make func(*testing.T) string
	mu   sync.Mutex
	free []*pgx.Conn // one connection to each unused database
}

func (p *databasePool) take(t *testing.T) string {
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
	t.Cleanup(func() { p.release(t, c) })
	return c.Config().ConnString()
}

func (p *databasePool) release(t *testing.T, c *pgx.Conn) {
	// Truncate queue, because sweeps scan a physically large queue only in slices, even if it is empty.
	const empty = `TRUNCATE queue; DELETE FROM fanout; DELETE FROM entity; DELETE FROM route;
		DELETE FROM retention_deferred; UPDATE retention_cursor SET nid = DEFAULT;
		DELETE FROM region; DELETE FROM idem; DELETE FROM notification; DELETE FROM delivery; DELETE FROM later; DELETE FROM outcome; DELETE FROM attempt_end;
		DELETE FROM event; DELETE FROM event_inbox; DELETE FROM event_feed; DELETE FROM unsubscription; DELETE FROM choice;
		DELETE FROM unjournaled; DELETE FROM lost_record; UPDATE journal_state SET name = DEFAULT, position = DEFAULT, skips = DEFAULT, repair = DEFAULT;
		DELETE FROM consent; DELETE FROM dictionary; DELETE FROM key_use; DELETE FROM type_name; DELETE FROM type_rename; DELETE FROM account_sender;
		DELETE FROM evidence; DELETE FROM receipt; DELETE FROM directory; DELETE FROM tally; DELETE FROM tally_added; DELETE FROM revoked_session; DELETE FROM pause; DELETE FROM suppression; UPDATE mark SET n = 0, recent = '{}'`
	if t.Failed() {
		return // do not reuse a database in an unknown state
	}
	if _, err := c.Exec(context.Background(), empty); err != nil {
		t.Errorf("empty a database: %v", err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, c)
}

// template is a migrated database with the partitions that Open would create. It must have no connections.
var template struct {
	sync.Mutex
	url string
}

// privateDatabase returns a private database, for tests that change the schema, privileges or partitions, or that
// measure a large table. It is a copy of the template, so its ledger ID and link secret are not
// unique.
func privateDatabase(t *testing.T) string {
	t.Helper()
	template.Lock()
	defer template.Unlock()
	server := servertest.SharedPostgres(t)
	if template.url == "" {
		url := createMigratedDatabase(t, server)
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

func createMigratedDatabase(t *testing.T, server *servertest.Postgres) string {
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
