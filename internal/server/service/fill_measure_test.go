//go:build measure

package service

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// filledTime is the period over which the generated notifications were accepted.
const filledTime = 12 * time.Hour

// filler generates notifications in a closed ledger: eight common types and a rare one, a few
// rejected and dead deliveries, and 3% unknown outcomes from one outage. Even a small ledger
// has enough of each to fill a page.
type filler struct {
	rows  int
	now   time.Time
	exec  func(text string) error
	texts []string
	// blob is the fmt format for a binary literal in this database's SQL.
	blob string
}

// fill runs the statements and builds the search index.
func (f *filler) fill(t *testing.T) {
	t.Helper()
	began := time.Now()
	begin := f.now.Add(-filledTime).UnixMilli()
	words := strings.NewReplacer("%rows", strconv.Itoa(f.rows), "%begin", strconv.FormatInt(begin, 10),
		"%time", strconv.FormatInt(filledTime.Milliseconds(), 10),
		"%often", strconv.Itoa(max(20, f.rows/1000)), "%lost", strconv.Itoa(max(60, f.rows*3/100)),
		"%state", `CASE WHEN i % %often = 0 THEN 'rejected' WHEN i % %often = 1 THEN 'dead' WHEN i >= %rows / 2 AND i < %rows / 2 + %lost THEN 'unknown' ELSE 'sent' END`,
		"%type", `CASE WHEN i % %seldom = 7 THEN 'digest' WHEN state = 'unknown' THEN 'note_7' ELSE 'note_' || (i % 8) END`,
		"%seldom", strconv.Itoa(f.rareInterval()),
		"%reason", `CASE state WHEN 'rejected' THEN 'refused' WHEN 'dead' THEN 'attempts_used' WHEN 'unknown' THEN 'time_out' ELSE '' END`)
	for _, text := range f.texts {
		if err := f.exec(words.Replace(words.Replace(text))); err != nil {
			t.Fatalf("fill the ledger: %v\n%.200s", err, text)
		}
	}
	s, n := ledger.Stretch{From: begin}, 0
	for i := range f.rows {
		ms := begin + int64(i)*filledTime.Milliseconds()/int64(f.rows)
		s.AddType(ledger.Lowest(ms), "default", f.typeOf(i))
		s.Add(ledger.Lowest(ms), "default", fmt.Sprintf("u_%d", i), fmt.Sprintf("https://example.com/u_%d", i))
		if n++; n == ledger.DirectoryStretch {
			s.To = ms + 1
			f.insertIndexPages(t, &s)
			s, n = ledger.Stretch{From: s.To}, 0
		}
	}
	t.Logf("%d notifications filled in after %s", f.rows, time.Since(began).Round(time.Second))
}

// rareInterval returns the interval between notifications of the rare type.
func (f *filler) rareInterval() int { return max(8, f.rows/125) }

// typeOf returns the type under which notification i is indexed.
func (f *filler) typeOf(i int) string {
	if i%f.rareInterval() == 7 {
		return "digest"
	}
	return "note_" + strconv.Itoa(i%8)
}

func (f *filler) insertIndexPages(t *testing.T, s *ledger.Stretch) {
	t.Helper()
	var pages []string
	for i, entries := range s.Pages {
		pages = append(pages, fmt.Sprintf("(%d, %d, %d, "+f.blob+")", i, s.From, s.To, entries))
	}
	if err := f.exec(`INSERT INTO directory (page, since, until, entries) VALUES ` + strings.Join(pages, ", ")); err != nil {
		t.Fatal(err)
	}
}

// insertTallies inserts the per-minute counts that the engine would have written.
const insertTallies = `INSERT INTO tally (tenant, series, span, minute, type, channel, metric, state, reason, above_ms, count)
	SELECT 'default', 'activity', span, minute - minute % span, type, 'webhook', metric, state, reason, 0, sum(n) FROM (
		SELECT minute, type, 'deliveries' AS metric, state, reason, count(*) AS n FROM filled GROUP BY 1, 2, 4, 5
		UNION ALL SELECT minute, type, 'deliveries', 'pending', '', count(*) FROM filled GROUP BY 1, 2
		UNION ALL SELECT minute, type, metric, '', '', count(*) FROM filled
			CROSS JOIN (SELECT 'notifications' AS metric UNION ALL SELECT 'time_to_send') k GROUP BY 1, 2, 3) s
	CROSS JOIN (SELECT 1 AS span UNION ALL SELECT 15) l GROUP BY 3, 4, 5, 7, 8, 9`

// fillSQLite replaces the notifications in a SQLite ledger with rows generated ones, which copy the lane and policy
// terms of the first.
func fillSQLite(t *testing.T, path string, rows int) {
	t.Helper()
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	f := filler{rows: rows, now: time.Now(), blob: "x'%x'", texts: []string{
		`PRAGMA synchronous = off; PRAGMA cache_size = -200000; PRAGMA temp_store = memory; BEGIN`,
		`DELETE FROM notification; DELETE FROM delivery; DELETE FROM outcome; DELETE FROM queue; DELETE FROM directory; DELETE FROM idem`,
		`CREATE TEMP TABLE filled AS WITH RECURSIVE i(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM i WHERE i < %rows - 1)
			SELECT i, ms, ms / 60000 AS minute, unhex(printf('%012x70008%015x', ms, i)) AS nid, %type AS type, state, %reason AS reason
			FROM (SELECT i, %begin + i * %time / %rows AS ms, %state AS state FROM i)`,
		`INSERT INTO idem SELECT 'default', 'filled-' || i, i + 1, (ms + 3 * 86400000) * 1000 FROM filled`,
		`INSERT INTO notification SELECT i + 1, nid, 1, 'default', 'filled-' || i, type, 'u_' || i, 'send_first', 'sha256:1', zeroblob(32), x'00', ms * 1000, 0, 0, 0, NULL FROM filled`,
		`INSERT INTO delivery SELECT i + 1, 1, 1, '', '{"value":"https://example.com/u_' || i || '"}', '{"text":"Your order left"}', 'c', 'e', ms * 1000, NULL, NULL FROM filled`,
		`INSERT INTO outcome SELECT nid, 0, i + 1, 'send_first', state, reason, 1, NULL, 'me', 'complete', 0, 0, ms * 1000, 1,
			CASE state WHEN 'dead' THEN 'not_sent' ELSE state END, '', '200', 'p', ms * 1000, 1, NULL, '' FROM filled`,
		insertTallies, `DROP TABLE filled`,
	}}
	f.exec = func(text string) error {
		_, err := db.ExecContext(t.Context(), text)
		return err
	}
	f.fill(t)
	if err := f.exec(`COMMIT`); err != nil {
		t.Fatal(err)
	}
}

// fillPostgres is like fillSQLite for Postgres.
func fillPostgres(t *testing.T, url string, rows int) {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	f := filler{rows: rows, now: time.Now(), blob: `'\x%x'`, texts: []string{
		`TRUNCATE notification, delivery, q, later, outcome, directory, idem`,
		`SELECT make_partitions(current_date - 1, current_date)`,
		`INSERT INTO policy (type, send_order, version) SELECT 'note_' || i, 'send_first', 'sha256:1' FROM generate_series(0, 7) i UNION ALL SELECT 'digest', 'send_first', 'sha256:1' ON CONFLICT DO NOTHING`,
		`CREATE TEMPORARY TABLE filled AS SELECT i, to_timestamp(ms / 1000.0) AS at, ms / 60000 AS minute,
				(lpad(to_hex(ms), 12, '0') || '70008' || lpad(to_hex(i), 15, '0'))::uuid AS nid, %type AS type, state, %reason AS reason
			FROM (SELECT i, %begin + i * %time / %rows AS ms, %state AS state FROM generate_series(0::bigint, %rows - 1) i) i`,
		`INSERT INTO idem (tenant, key, nid, keep_until) SELECT 'default', 'filled-' || i, nid, at + interval '72 hours' FROM filled`,
		`INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
			SELECT nid, at, p.id, 1, 'default', 'filled-' || i, 'u_' || i, sha256('x'), '\x00' FROM filled JOIN policy p USING (type)`,
		`INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
			SELECT nid, at, 0, 1, 1, '', convert_to('thttps://example.com/u_' || i, 'UTF8'), '{"text":"Your order left"}', '\x7431' FROM filled`,
		`INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
				provider_status, provider_id, started_at, unit)
			SELECT nid, 0, 1, 'send_first', state, reason, 1, 'me', 'complete', 0, 0, at, true, CASE state WHEN 'dead' THEN 'not_sent' ELSE state END, '', '200', 'p', at, 1 FROM filled`,
		insertTallies, `DROP TABLE filled`,
	}}
	f.exec = func(text string) error {
		_, err := c.Exec(t.Context(), text)
		return err
	}
	f.fill(t)
	if err := f.exec(`VACUUM (ANALYZE)`); err != nil { // as autovacuum would
		t.Fatal(err)
	}
}
