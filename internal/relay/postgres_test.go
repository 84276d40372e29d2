package relay

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/text/serverurl"
)

func TestPostgres_ApplicationURLsThroughPgBouncer(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE SCHEMA "Shop"; ALTER TABLE notifier_outbox SET SCHEMA "Shop"`)
	check(t, err)
	bouncer := servertest.NewPgBouncer(t, servertest.SharedPostgres(t), "pool_mode = transaction")
	base, _, _ := strings.Cut(bouncer.URL(db.URL()), "?")
	_, base, _ = strings.Cut(base, "://")
	for _, u := range []string{
		"postgresql://" + base + "?schema=Shop&connection_limit=5&pgbouncer=true",
		"jdbc:postgresql://" + base + `?currentSchema="Shop"&prepareThreshold=0&ssl=false`,
		"postgresql+psycopg2://" + base + `?options=-csearch_path%3D"Shop"`,
		"postgres://" + base + `?search_path=public,"Shop"&pool=5`,
	} {
		_, err := db.Pool.Exec(t.Context(), `INSERT INTO "Shop".notifier_outbox (message) VALUES ('{"key":"a"}')`)
		check(t, err)
		s := newStubServer(t)
		source, stop := s.startRelay(u)
		s.awaitAccepted("a")
		awaitNoLag(t, source)
		stop()
	}
	// No setting leaks to the pooler's other clients.
	wantOpenError(t, "postgres://"+base, "does not exist")
}

func TestPostgres_SearchPathInURL(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ query, wantOptions, wantPath string }{
		{`options=-c search_path=a,\ b -c jit=off`, "-c jit=off", "a, b"},
		{"options=--search-path=a", "", "a"},
		{"schema=Shop&options=--search-path=a", "", `"Shop"`},
	} {
		u, err := serverurl.ParseStore("ecto://db/shop?" + tc.query)
		check(t, err)
		cfg, path, err := parsePostgresURL(*u)
		check(t, err)
		params := cfg.ConnConfig.RuntimeParams
		if params["options"] != tc.wantOptions || params["search_path"] != "" || path != tc.wantPath {
			t.Errorf("%+v: got %v with search_path %q", tc, params, path)
		}
	}
}

// Postgres compresses these rows, so only reading them reveals their size.
func TestPostgres_LimitsBatchesOfLargeRows(t *testing.T) {
	t.Parallel()
	const rowBytes = 6 << 20
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message) SELECT to_json(repeat('x', $1)) FROM generate_series(1, 5)`, rowBytes)
	check(t, err)
	source, err := Open(t.Context(), db.URL(), discardLogger())
	check(t, err)
	defer source.Close()
	for _, want := range []int{3, 2} {
		check(t, source.processBatch(t.Context(), func(records []record) (verdicts []verdict) {
			for _, r := range records {
				if len(r.body) > rowBytes {
					verdicts = append(verdicts, verdict{state: accepted})
				}
			}
			if len(verdicts) != want {
				t.Errorf("got %d complete rows, want %d", len(verdicts), want)
			}
			return verdicts
		}))
	}
	awaitNoLag(t, source)
}

// The former primary stays up, read-only, and keeps its connections open.
func TestPostgres_Switchover(t *testing.T) {
	t.Parallel()
	execSQL := func(server *servertest.Postgres, statements ...string) {
		c, err := pgx.Connect(t.Context(), server.URL())
		check(t, err)
		defer c.Close(t.Context())
		for _, sql := range statements {
			_, err := c.Exec(t.Context(), sql)
			check(t, err)
		}
	}
	old := servertest.NewPostgres(t)
	next := servertest.NewPostgres(t)
	execSQL(old, outbox.Schema)
	execSQL(next, outbox.Schema, `INSERT INTO notifier_outbox (message) VALUES ('{"key":"a"}')`)
	s := newStubServer(t)
	source, _ := s.startRelay(strings.Replace(old.URL(), old.Addr(), old.Addr()+","+next.Addr(), 1) + "&target_session_attrs=primary")

	execSQL(old, `ALTER SYSTEM SET default_transaction_read_only = on`, `SELECT pg_reload_conf()`)
	s.awaitAccepted("a")
	awaitNoLag(t, source)
}
