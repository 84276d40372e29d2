//go:build compat && measure

package crash

import (
	"database/sql"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

var migrationRows = flag.Int("migration.rows", 100_000, "the number of outcomes that TestMeasureMigration stores")

// fillSQL stores a month of history in the previous release's format, for both ledgers. Of the deliveries, 2% are suppressed,
// 0.2% refused after a STOP, 5% retried, and 20% have a receipt. There is a suppression for every 100, and a count for every 20.
// The series "numbers" has the column n, and the words in capitals after a colon differ by ledger.
var fillSQL = []string{
	`INSERT INTO outcome (nid, ch, :LANE, ord, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
			provider_status, provider_id, started_at, unit)
		SELECT :NID, 0, 1, 'send_first', CASE WHEN n % 50 = 0 THEN 'suppressed' WHEN n % 500 = 1 THEN 'rejected' ELSE 'sent' END,
			CASE WHEN n % 50 = 0 THEN 'suppression' WHEN n % 500 = 1 THEN 'invalid_address' ELSE '' END, 1, 'node-1', 'worker', 1, 0, :NOW,
			n % 50 <> 0, 'sent', CASE WHEN n % 50 = 0 THEN 'unsubscribe' ELSE '' END,
			CASE WHEN n % 500 = 1 THEN '400 21610 (STOP)' ELSE '201 queued' END, 'SM00000000000000000000000' || n, :NOW, 0 FROM numbers`,
	`INSERT INTO :ATTEMPT (nid, ch, fence, owner, ended, outcome, reason, maybe, provider_status, provider_id, started_at, finished_at, unit :D)
		SELECT :NID, 0, 0, 'node-1', 'returned', 'retryable', 'throttled', false, '429', '', :NOW, :NOW, 0 :ONE FROM numbers WHERE n % 20 = 0`,
	`INSERT INTO evidence (nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at)
		SELECT :NID, 0, 0, 'sms.main', 'receipt', 'delivered', '', 'delivered', 'SM00000000000000000000000' || n, :NOW, :NOW FROM numbers WHERE n % 5 = 0`,
	`INSERT INTO suppression (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, at, since)
		SELECT 'sup_' || n, 'default', 'former key ' || n, '+1555' || n, '', 'sms', 'text', 'stop',
			'STOP (sender +15005550006); dlv_01jabcdefghjkmnpqrstvwxyz0_0, via account main', 'provider', :NOW, :NOW FROM numbers WHERE n % 100 = 0`,
	`INSERT INTO tally (tenant, span, minute, type, channel, state, reason, count)
		SELECT 'tenant-' || (n / 20 / 2880), 15, :MINUTE - n / 20 % 2880 * 15, 'text', 'sms', 'sent', '', 20 FROM numbers WHERE n % 20 = 0`,
}

func TestMeasureMigration(t *testing.T) {
	rows := *migrationRows
	minute := fmt.Sprint(time.Now().Unix() / 900 * 15)
	// An ID begins with its time in milliseconds.
	const month = 30 * 24 * time.Hour
	millis := fmt.Sprintf("%d + n * %d / %d", time.Now().Add(-month).UnixMilli(), month.Milliseconds(), rows)
	report := func(t *testing.T, migrate func()) {
		began := time.Now()
		migrate()
		t.Logf("%d outcomes: %s", rows, time.Since(began).Round(100*time.Millisecond))
	}
	t.Run("postgres", func(t *testing.T) {
		u := startPreviousRelease(t, 0)
		dialect := strings.NewReplacer(":LANE", "lane", ":ATTEMPT", "attempt_end", ":D", "", ":ONE", "", ":NOW", "now()", ":MINUTE", minute,
			":NID", "(lpad(to_hex("+millis+"), 12, '0') || lpad(to_hex(n), 20, '0'))::uuid",
			"numbers", fmt.Sprintf("generate_series(1::bigint, %d) n", rows))
		e2e.ExecSQL(t, u.Database, `SELECT make_partitions(current_date - 31, current_date + 1)`)
		for _, statement := range fillSQL {
			e2e.ExecSQL(t, u.Database, dialect.Replace(statement))
		}
		e2e.ExecSQL(t, u.Database, `VACUUM ANALYZE`)
		report(t, func() { u.run(u.current, "applied", "migrate") })
	})
	t.Run("sqlite", func(t *testing.T) {
		u, s := startOneNode(t, "sqlite")
		s.Stop()
		dialect := strings.NewReplacer(":LANE", "d", ":ATTEMPT", "attempt", ":D", ", d", ":ONE", ", 1", ":NOW", "1800000000000000", ":MINUTE", minute,
			":NID", "unhex(printf('%012x%020x', "+millis+", n))")
		numbers := fmt.Sprintf("WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < %d) ", rows)
		db, err := sql.Open("sqlite", s.LedgerPath())
		e2e.RequireNoError(t, err)
		for _, statement := range fillSQL {
			_, err := db.ExecContext(t.Context(), numbers+dialect.Replace(statement))
			e2e.RequireNoError(t, err)
		}
		e2e.RequireNoError(t, db.Close())
		s.Bin = u.current
		report(t, s.Start)
	})
}
