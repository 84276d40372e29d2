//go:build measure

package service

import (
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/usage"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// usageMonth is the period of the generated messages. They belong to 2,000 tenants, and one in 50 has an unknown attempt.
const usageMonth = 30 * 24 * time.Hour

// monthOfMessages fills in the size and times of the statements that generate them.
func monthOfMessages(statements string) string {
	return strings.NewReplacer("%rows", strconv.Itoa(*manyRows), "%time", strconv.FormatInt(usageMonth.Milliseconds(), 10),
		"%begin", strconv.FormatInt(time.Now().Add(-usageMonth-time.Hour).UnixMilli(), 10)).Replace(statements)
}

func TestMeasureUsage_SQLite(t *testing.T) {
	p := measuredProject(t, "")
	measuredService(t, p, 0).end()
	db, err := sql.Open("sqlite", p.LedgerFile)
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.ExecContext(t.Context(), monthOfMessages(`PRAGMA synchronous = off; PRAGMA temp_store = memory; BEGIN;
		DELETE FROM notification; DELETE FROM delivery; DELETE FROM outcome; DELETE FROM queue; DELETE FROM idem;
		CREATE TEMP TABLE filled AS WITH RECURSIVE i(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM i WHERE i < %rows)
			SELECT i, ms * 1000 AS at, unhex(printf('%012x70008%015x', ms, i)) AS nid FROM (SELECT i, %begin + i * %time / %rows AS ms FROM i);
		INSERT INTO notification SELECT i, nid, 1, 't' || (i % 2000), 'k' || i, 'note_' || (i % 3), 'u', 'send_first', 'sha256:1', zeroblob(32), x'00', at, 0, 0, 0, NULL FROM filled;
		INSERT INTO delivery SELECT i, 1, 1, '', '{"value":"https://example.com/"}', '{"text":"Your order left"}', 'c', 'e', at, NULL, NULL FROM filled;
		INSERT INTO outcome SELECT nid, 0, i, 'send_first', 'sent', '', 2, NULL, 'me', 'complete', 0, 0, at, 1, 'sent', '', '200', 'p', at, 1, NULL, '' FROM filled;
		INSERT INTO attempt SELECT nid, 0, 1, 'me', 'returned', 'unknown', 'time_out', 1, '', '', at, at, i, 1, NULL FROM filled WHERE i % 50 = 0;
		INSERT INTO directory VALUES (0, 0, %begin + %time + 1, x'') ON CONFLICT DO NOTHING; COMMIT`))
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	measureUsage(t, measuredService(t, p, 0))
}

func TestMeasureUsage_Postgres(t *testing.T) {
	url := servertest.NewPostgres(t, "max_wal_size=8GB", "checkpoint_timeout=30min").Database(t)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	p := measuredProject(t, "ledger: "+url+"\nclaims: "+servertest.NewRedis(t).URL()+"\n")
	measuredService(t, p, 0).end()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Exec(t.Context(), monthOfMessages(`TRUNCATE notification, delivery, q, later, outcome, directory, idem;
		SELECT make_partitions(current_date - 32, current_date);
		INSERT INTO policy (type, send_order, version) SELECT 'note_' || i, 'send_first', 'sha256:1' FROM generate_series(0, 2) i;
		CREATE TEMPORARY TABLE filled AS SELECT i, to_timestamp(ms / 1000.0) AS at, (lpad(to_hex(ms), 12, '0') || '70008' || lpad(to_hex(i), 15, '0'))::uuid AS nid
			FROM (SELECT i, %begin + i * %time / %rows AS ms FROM generate_series(1::bigint, %rows) i) i;
		INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
			SELECT nid, at, (SELECT max(id) FROM policy) - i % 3, 1, 't' || (i % 2000), 'k' || i, 'u', sha256('x'), '\x00' FROM filled;
		INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
			SELECT nid, at, 0, 1, 1, '', 'thttps://example.com/', '{"text":"Your order left"}', 't1' FROM filled;
		INSERT INTO outcome SELECT nid, 0, 1, 'send_first', 'sent', '', 2, NULL, 'me', 'complete', 0, 0, at, true, 'sent', '', '200', 'p', at, 1, NULL FROM filled;
		INSERT INTO attempt_end SELECT nid, 0, 1, 'me', 'returned', 'unknown', 'time_out', true, '', '', at, at, 1, NULL FROM filled WHERE i % 50 = 0;
		INSERT INTO directory VALUES (0, 0, %begin + %time + 1, ''); ANALYZE`))
	if err := errors.Join(err, c.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	measureUsage(t, measuredService(t, p, 0))
}

// measureUsage checks a month's totals, and logs the report's time and memory and its effect on sending.
func measureUsage(t *testing.T, m *measured) {
	q, totals := usage.Query{AllTenants: true, Since: time.Now().Add(-2 * usageMonth), Until: time.Now()}, usage.Totals{}
	idle := m.sendWhile(t, "idle", func() { time.Sleep(5 * time.Second) })
	began, parts := time.Now(), 0
	busy := m.sendWhile(t, "busy", func() {
		for ; parts == 0 || q.Cursor != ""; parts++ {
			part, err := m.ops.Usage(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range part.Usage {
				totals.Add(row)
			}
			q.Cursor = part.NextCursor
		}
	})
	t.Logf("%d messages: %d rows in %d parts and %s\nwithout the report: %s\nduring the report: %s", *manyRows, len(totals), parts, time.Since(began).Round(time.Millisecond), idle, busy)
	var accepted, unknown int64
	for _, row := range totals {
		if row.Tenant != calls.DefaultTenant {
			accepted, unknown = accepted+row.Accepted, unknown+row.Unknown
		}
	}
	if want := int64(*manyRows); accepted != want || unknown != want/50 {
		t.Errorf("got %d accepted and %d unknown attempts, want %d and %d", accepted, unknown, want, want/50)
	}
	began = time.Now()
	for q.Since = began; q.Until.Before(began) || q.Cursor != ""; {
		q.Until = began.Add(time.Hour)
		part, err := m.ops.Usage(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		q.Cursor = part.NextCursor
	}
	t.Logf("skipping them for a later range: %s", time.Since(began).Round(time.Millisecond))
}

// sendWhile sends messages until work returns, and describes their times from acceptance to outcome and the peak heap.
func (m *measured) sendWhile(t *testing.T, name string, work func()) string {
	var took []time.Duration
	var heap uint64
	var sender sync.WaitGroup
	stop := make(chan struct{})
	sender.Go(func() {
		for tick := time.Tick(acceptEvery); ; <-tick {
			key, began := fmt.Sprint(name, len(took)), time.Now()
			m.send(t, key)
			n, err := m.ops.ByKey(t.Context(), calls.DefaultTenant, key)
			if err == nil {
				err = m.engine.Wait(t.Context(), calls.DefaultTenant, n.ID)
			}
			if took = append(took, time.Since(began)); err != nil {
				t.Error(err)
			}
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			heap = max(heap, stats.HeapAlloc)
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	func() {
		defer sender.Wait()
		defer close(stop)
		work()
	}()
	slices.Sort(took)
	return fmt.Sprintf("%d sends, median %s, p99 %s, heap at most %d MiB", len(took), took[len(took)/2], took[len(took)*99/100], heap>>20)
}
