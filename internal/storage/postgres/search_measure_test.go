//go:build measure

package postgres_test

import (
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// searchFillSQL fills today's partitions with the data that ledgertest.Filled describes.
var searchFillSQL = []string{
	fillSQL[0],
	`INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
		SELECT nid, at, 1, 1, 'shop', 'filled-' || i, 'u_' || i, sha256('x'), '\x00' FROM filled`,
	`INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
		SELECT nid, at, 0, 1, 1, '', convert_to('tu_' || i || '@example.com', 'UTF8'), '{"title":"Your order left"}', '\x7431' FROM filled`,
	`INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
			provider_status, provider_id, started_at, unit)
		SELECT nid, 0, 1, 'send_first', CASE i % 1000 WHEN 0 THEN 'rejected' WHEN 1 THEN 'unknown' ELSE 'sent' END,
			CASE i % 1000 WHEN 0 THEN 'refused' WHEN 1 THEN 'reply_lost' ELSE '' END, 1, 'me', 'complete', 0, 0, at, true, 'sent', '', '200', 'p', at, 1 FROM filled`,
	`INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, at)
		SELECT nid, 0, 0, 'p', CASE i % 1000 WHEN 2 THEN 'receipt_delivered' ELSE 'receipt_rejected' END, 'sent',
			CASE i % 1000 WHEN 2 THEN '' ELSE 'invalid_address' END, '', 'p', at FROM filled WHERE i % 1000 IN (2, 3)`,
	`DROP TABLE filled`,
}

type offsetClock struct{ by atomic.Int64 }

func (s *offsetClock) now() time.Time { return time.Now().Add(time.Duration(s.by.Load())) }

// fillDirectory runs housekeeping until the directory covers all notifications.
func (s *offsetClock) fillDirectory(t *testing.T, l *postgres.Ledger, c *pgx.Conn) {
	t.Helper()
	for before := -1; ; {
		s.by.Add(int64(10 * time.Second))
		if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
			t.Fatal(err)
		}
		var n int
		if err := c.QueryRow(t.Context(), `SELECT count(*) FROM directory WHERE page = 0`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		if n == before {
			return
		}
		before = n
	}
}

func newSearchLedger(t *testing.T, server *servertest.Postgres, rows int) ledgertest.Filled {
	t.Helper()
	url := createMigratedDatabase(t, server)
	clock := new(offsetClock)
	l := openTestLedger(t, url, postgres.WithClock(clock.now))
	deliverInBatches(t, l, notifier.OrderClaimFirst, "first", 100) // creates the lookup rows that searchFillSQL refers to
	digest := newIntents("digest", 1, notifier.OrderSendFirst)
	digest[0].Type = "digest"
	if _, err := l.Accept(t.Context(), digest); err != nil {
		t.Fatal(err)
	}
	c := connectDirectly(t, url)
	began := time.Now()
	for i, sql := range searchFillSQL {
		var args []any
		if i == 0 {
			args = append(args, pgx.QueryExecModeSimpleProtocol, int64(rows))
		}
		if _, err := c.Exec(t.Context(), sql, args...); err != nil {
			t.Fatalf("fill the ledger: %v", err)
		}
	}
	inserted := time.Since(began)
	clock.fillDirectory(t, l, c)
	var size string
	if err := c.QueryRow(t.Context(), `SELECT pg_size_pretty(pg_total_relation_size('directory'))`).Scan(&size); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d rows filled in after %s and listed, in %s, after %s", rows, inserted.Round(time.Second), size, time.Since(began).Round(time.Second))
	return ledgertest.Filled{Ledger: l, Rows: rows}
}

// Search time does not grow with the ledger, even if statistics show empty tables.
func TestMeasure_Search(t *testing.T) {
	server := servertest.NewPostgres(t, "max_wal_size=8GB", "checkpoint_timeout=30min", "shared_buffers=1GB", "autovacuum=off")
	rows := ledgertest.SearchRows(t)
	ledgertest.MeasureSearches(t, newSearchLedger(t, server, rows/10), newSearchLedger(t, server, rows))
}

// The search directory adds at most 10% to the CPU time of an accept, in the server and this process
// combined. The other search indexes are written only when a delivery ends. The test compares sweeps
// that write the directory with sweeps that do not.
func TestMeasure_SearchAcceptance(t *testing.T) {
	const rounds, size = 10, 20_000 // the notifications of one directory update, at 2,000 per second
	server := servertest.NewPostgres(t, "max_wal_size=8GB", "checkpoint_timeout=30min", "shared_buffers=1GB", "autovacuum=off")
	used := func() time.Duration { return processorTime(t, server.Pid()) + ledgertest.ProcessorTime(t) }
	var ledgers [2]*postgres.Ledger
	var clocks [2]offsetClock
	for i := range ledgers {
		url := createMigratedDatabase(t, server)
		if i == 0 { // a directory that ends in the far future is never extended
			execSQL(t, url, `INSERT INTO directory (page, since, until, entries) VALUES (0, 0, 1::bigint << 47, '')`)
		}
		ledgers[i] = openTestLedger(t, url, postgres.WithClock(clocks[i].now))
	}
	var accepts []float64
	var sweeps [2][]float64
	for round := range rounds + 1 {
		for i, l := range ledgers {
			began := used()
			for at := 0; at < size; at += 100 {
				if _, err := l.Accept(t.Context(), intentsWithDistinctRecipients(strconv.Itoa(round)+"-"+strconv.Itoa(at), 100)); err != nil {
					t.Fatal(err)
				}
			}
			accepted := used()
			clocks[i].by.Add(int64(20 * time.Second)) // newer notifications are not indexed yet
			if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
				t.Fatal(err)
			}
			if round > 0 { // the first round warms up
				accepts = append(accepts, float64((accepted-began).Microseconds())/size)
				sweeps[i] = append(sweeps[i], float64((used()-accepted).Microseconds())/size)
			}
		}
	}
	accept, directory := median(accepts), median(sweeps[1])-median(sweeps[0])
	t.Logf("an acceptance takes %.0f µs of processor time, and the directory %.1f: %+.1f %% (goal: within 10 %%)", accept, directory, 100*directory/accept)
	if directory > accept/10 {
		t.Errorf("the directory takes %.1f µs of an acceptance, want at most a tenth of %.0f", directory, accept)
	}
}

func intentsWithDistinctRecipients(prefix string, n int) []ledger.Intent {
	all := newIntents(prefix, n, notifier.OrderSendFirst)
	for i := range all {
		all[i].Recipient = notifier.Child(all[i].Key)[:24]
		all[i].Deliveries[0].Address.Value = all[i].Recipient + "@example.com"
	}
	return all
}
