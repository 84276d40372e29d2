package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// In a long queue, the first sweep finds an expired lease at the head of a lane. One further back is
// found when the incremental scan reaches it.
func TestSweep_LongQueue(t *testing.T) {
	t.Parallel()
	const (
		// The other rows sort before or after the leased one, which is stored on the last page.
		fill = `INSERT INTO queue (lane, nid, ordinal, send_order, status, capped, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
			SELECT lane, ($1 || lpad(to_hex(i), 31, '0'))::uuid, ordinal, send_order, 0, capped, 0, '', '', due, expires_at, lease_ms, terms, 0, 0, 0, ''
			FROM queue, generate_series(1, 3000) AS i`
		lapse = `WITH d AS (DELETE FROM queue WHERE nid = $1 RETURNING *)
			INSERT INTO queue (lane, nid, ordinal, send_order, status, capped, fence, owner, ended, leased_at, lease_until, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
			SELECT lane, nid, ordinal, send_order, 1, capped, 1, 'dead', ended, now(), now() - interval '1 second', due, expires_at, lease_ms, terms, 0, 0, 0, '' FROM d`
	)
	for name, c := range map[string]struct {
		others string
		least  int
		slices bool
	}{
		"where its lane is leased from": {others: "f", least: 1},
		"behind all others":             {others: "0", least: 2, slices: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := privateDatabase(t)
			l := openTestLedger(t, url)
			stored, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderClaimFirst))
			if err != nil {
				t.Fatal(err)
			}
			conn, err := pgx.Connect(t.Context(), url)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close(context.Background())
			// With four rows per page, the queue is as large as one with ten times the rows.
			if _, err := conn.Exec(t.Context(), `ALTER TABLE queue SET (fillfactor = 10)`); err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Exec(t.Context(), fill, c.others); err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Exec(t.Context(), lapse, [16]byte(stored[0].ID)); err != nil {
				t.Fatal(err)
			}
			most := 1
			if c.slices {
				// Even on a slow machine, a sweep scans at least 64 pages.
				if err := conn.QueryRow(t.Context(), `SELECT 1 + pg_relation_size('queue') / 8192 / 64`).Scan(&most); err != nil {
					t.Fatal(err)
				}
			}
			looks := 0
			var got []ledger.Swept
			for len(got) == 0 && looks < most {
				looks++
				if got, err = l.Sweep(t.Context(), 100, false); err != nil {
					t.Fatal(err)
				}
			}
			if len(got) != 1 || got[0].ID.Notification != stored[0].ID || got[0].State != notifier.StatePending {
				t.Errorf("after %d looks of at most %d got %+v, want the one that lapsed, due again", looks, most, got)
			}
			if looks < c.least {
				t.Errorf("found after %d looks: each reads more of the queue than it should", looks)
			}
		})
	}
}

// A scan of the lane heads that times out is marked, so that a node can start. Other errors are not.
func TestSweep_MarksASlowQueue(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	openTestLedger(t, url) // creates the partitions without a short timeout
	execSQL(t, url, `ALTER TABLE queue SET (fillfactor = 10);
		INSERT INTO queue (lane, nid, ordinal, send_order, status, capped, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT 1, gen_random_uuid(), 0, '', 0, false, 0, '', '', now(), 'infinity', 0, 0, 0, 0, 0, '' FROM generate_series(1, 3000)`)
	execSQL(t, url, `BEGIN; LOCK TABLE queue IN EXCLUSIVE MODE`) // blocks the scan, but not the reading of the table's size
	for timeouts, slow := range map[string]bool{
		"&statement_timeout=2s&lock_timeout=0":    true,
		"&statement_timeout=0&lock_timeout=100ms": false,
	} {
		l, err := postgres.Open(t.Context(), url+timeouts)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.Close)
		if _, err := l.Sweep(t.Context(), 100, false); err == nil || errors.Is(err, job.ErrSlowQueue) != slow {
			t.Errorf("%s: got %v, want an error with the mark: %v", timeouts, err, slow)
		}
	}
}

// No later call would report the deliveries that Expire ended before it failed.
func TestExpire_ReturnsDeliveriesWithAnError(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	d := &steppedDatabase{t: t, url: nodeRoleURL(t, url), start: time.Now()}
	l := d.openNode()
	in := newIntents("k", 1, notifier.OrderSendFirst)
	in[0].SendAt = d.now().Add(time.Minute)
	d.must(l.Accept(t.Context(), in))
	execSQL(t, url, `REVOKE EXECUTE ON FUNCTION pg_relation_size(regclass) FROM PUBLIC`) // only the sweep of queue calls it
	d.setClock(2 * time.Hour)
	if ended, err := l.Expire(t.Context(), 10); len(ended) != 1 || err == nil {
		t.Errorf("got %d deliveries, %v; want the scheduled delivery and an error", len(ended), err)
	}
}
