package postgres_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/growth"
	"github.com/notifier/notifier/internal/testkit/programs"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestGrowth(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	servertest.Program(t, programs.PostgresContrib)
	t.Run("aging", checkPlansWhileAging)
	const (
		// Placeholders keep the ledger from creating partitions for days that the test's clock does not reach.
		setup = `CREATE EXTENSION pg_stat_statements; SELECT make_partitions('2026-12-01', '2026-12-01');
			DO $$ DECLARE name text; BEGIN
				FOR name IN SELECT base || to_char(day, '_YYYYMMDD') FROM generate_series('2026-11-30'::date, '2026-12-08', '1 day') AS day,
					unnest(ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence']) AS base WHERE day <> '2026-12-01' LOOP
					EXECUTE format('CREATE VIEW %I AS SELECT', name);
				END LOOP; END $$`
		tables  = ` queue, later, lane, flow, route, idem, notification, delivery, outcome, attempt_end, directory, suppression`
		buffers = `WITH s AS (SELECT shared_blks_hit + shared_blks_read AS n, calls, query FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%')
			SELECT coalesce(sum(n), 0)::int, coalesce(string_agg(format('%s in %s calls: %s', n, calls, left(query, 100)), e'\n' ORDER BY n DESC), ''),
				pg_stat_statements_reset() IS NULL FROM s`
	)
	url := createMigratedDatabase(t, servertest.NewPostgres(t, "shared_preload_libraries=pg_stat_statements", "autovacuum=off", "fsync=off", "max_wal_size=4GB"))
	conn := connectDirectly(t, url)
	exec := func(t *testing.T, statements string) {
		if _, err := conn.Exec(t.Context(), statements); err != nil {
			t.Fatal(err)
		}
	}
	exec(t, setup)
	growth.Run(t, func(t *testing.T, now func() time.Time) growth.Subject {
		exec(t, `TRUNCATE`+tables+` RESTART IDENTITY`)
		return growth.Subject{
			Ledger: openTestLedger(t, url+"&pool_max_conns=1", postgres.WithClock(now)), KeysPerSweep: 50_000,
			Analyze: func() { exec(t, `VACUUM (ANALYZE)`+tables) },
			Pages: func() (total int, details string) {
				if err := conn.QueryRow(t.Context(), buffers).Scan(&total, &details, nil); err != nil {
					t.Fatal(err)
				}
				return total, details
			},
		}
	})
}
