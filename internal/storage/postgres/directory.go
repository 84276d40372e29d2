package postgres

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

const (
	directoryEvery = 10 * time.Second
	// stepMargin is how long a periodic job may take to notice that the clock was set back.
	stepMargin = 5 * time.Minute
)

// directoryEnd returns the first Unix millisecond that the search directory does not cover.
func directoryEnd(ctx context.Context, db querier) (end int64, err error) {
	const last = `SELECT coalesce((SELECT until FROM directory WHERE page = 0 ORDER BY page DESC, since DESC LIMIT 1), 0)`
	err = db.QueryRow(ctx, last).Scan(&end)
	return end, err
}

// reliableDirectoryEnd returns the Unix millisecond up to which a directory that ends at end is complete.
//
// A segment is written at least lateCommit after its end. If that time is in the future, the clock was set back, and
// new IDs can fall inside stored segments. lateCommit exceeds directoryEvery, so the job notices even a short overlap.
func reliableDirectoryEnd(end int64, now time.Time) int64 {
	if skew.IsAhead(time.UnixMilli(end).Add(lateCommit), now) {
		return now.Add(-stepMargin).UnixMilli()
	}
	return end
}

// truncateDirectory deletes the segments that end after the given Unix millisecond, so that they are rebuilt.
func truncateDirectory(ctx context.Context, tx pgx.Tx, end int64) error {
	// The conditions on page and since select ranges of the primary key.
	const remove = `DELETE FROM directory WHERE page = ANY (ARRAY (SELECT generate_series(0, $2::int))) AND until > $1
		AND since >= coalesce((SELECT since FROM directory WHERE page = 0 AND since <= $1 ORDER BY page DESC, since DESC LIMIT 1), 0)`
	_, err := tx.Exec(ctx, remove, end, ledger.TypesPage)
	return err
}

// extendDirectory adds one segment of recently accepted notifications to the directory, the search index of recipients
// and addresses. Only one node does so at a time.
func (l *Ledger) extendDirectory(ctx context.Context) (more bool, err error) {
	const (
		turn   = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier directory', 0))`
		insert = `INSERT INTO directory (page, since, until, entries)
			SELECT ordinality - 1, $1, $2, coalesce(entries, '') FROM unnest($3::bytea[]) WITH ORDINALITY AS p(entries)`
	)
	// With READ COMMITTED, the node that takes the lock sees the segment that the previous holder added.
	err = l.inSearchTransaction(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx, now time.Time, directory bool) error {
		if !directory {
			return nil
		}
		var mine bool
		if err := tx.QueryRow(ctx, turn).Scan(&mine); err != nil || !mine {
			return err
		}
		end, err := directoryEnd(ctx, tx)
		if err != nil {
			return err
		}
		if reliable := reliableDirectoryEnd(end, now); reliable < end {
			return truncateDirectory(ctx, tx, reliable)
		}
		s, err := l.readNextDirectorySegment(ctx, tx, end, now)
		if err != nil || s == nil {
			return err
		}
		more = true
		_, err = tx.Exec(ctx, insert, s.From, s.To, s.Pages[:])
		return err
	})
	if err != nil {
		return false, fmt.Errorf("update search index: %w", err)
	}
	return more, nil
}

// readNextDirectorySegment reads the notifications that follow the directory's end, or returns nil if there are too
// few. It skips those newer than lateCommit, because an accept with an earlier ID may still commit.
func (l *Ledger) readNextDirectorySegment(ctx context.Context, tx pgx.Tx, end int64, now time.Time) (*ledger.Stretch, error) {
	// A merge join reads both tables in ID order.
	const sideBySide = `SELECT set_config('enable_mergejoin', 'on', true), set_config('enable_nestloop', 'off', true)`
	if _, err := tx.Exec(ctx, sideBySide); err != nil {
		return nil, err
	}
	final := now.Add(-lateCommit).UnixMilli()
	for n := ledger.DirectoryStretch; ; n *= 2 {
		s, got, err := buildDirectorySegment(ctx, tx, ledger.Range{From: ledger.Lowest(end), To: ledger.Lowest(final)}, n)
		switch {
		case err != nil:
			return nil, err
		case got < n && !s.Full(got, now):
			return nil, nil
		case got < n:
			s.To = final
			return s, nil
		case s.To > s.From: // otherwise one millisecond has more than n notifications
			return s, nil
		}
	}
}

// buildDirectorySegment builds a search directory segment from up to n notifications and their deliveries. It decodes raw rows
// for speed, because it processes every accepted notification. The limit may cut the last millisecond short, so the
// next segment starts with that millisecond.
func buildDirectorySegment(ctx context.Context, tx pgx.Tx, in ledger.Range, n int) (s *ledger.Stretch, got int, err error) {
	const read = `SELECT n.nid, n.tenant, n.recipient, d.address, n.policy
		FROM (SELECT nid, tenant, recipient, policy FROM notification WHERE nid >= $1 AND nid < $2 ORDER BY nid LIMIT $3) n
		JOIN delivery d ON d.nid = n.nid WHERE d.nid >= $1 AND d.nid < $2 ORDER BY n.nid`
	types, err := readPolicyTypes(ctx, tx)
	if err != nil {
		return nil, 0, err
	}
	rows, err := tx.Query(ctx, read, pgx.QueryResultFormats{pgx.BinaryFormatCode}, [16]byte(in.From), [16]byte(in.To), n)
	if err != nil {
		return nil, 0, err
	}
	defer rows.Close()
	s = new(ledger.Stretch)
	var last notifier.ID
	for rows.Next() {
		v := rows.RawValues()
		id := notifier.ID(v[0])
		if s.To = id.Time().UnixMilli(); got == 0 {
			s.From = s.To
		}
		if id != last {
			got, last = got+1, id
			s.AddType(id, string(v[1]), types[int32(binary.BigEndian.Uint32(v[4]))])
		}
		s.Add(last, string(v[1]), string(v[2]), addressOrZero(v[3]).Value)
	}
	return s, got, rows.Err()
}

func readPolicyTypes(ctx context.Context, db querier) (map[int32]string, error) {
	rows, _ := db.Query(ctx, `SELECT id, type FROM policy`) // ForEachRow returns the error
	all := make(map[int32]string)
	var id int32
	var name string
	_, err := pgx.ForEachRow(rows, []any{&id, &name}, func() error {
		all[id] = name
		return nil
	})
	return all, err
}

// trimDirectory deletes the segments that end by the given time and have no notification left.
func (l *Ledger) trimDirectory(ctx context.Context, before time.Time) error {
	const (
		low    = `(lpad(to_hex(d.since), 12, '0') || repeat('0', 20))::uuid`
		high   = `(lpad(to_hex(d.until), 12, '0') || repeat('0', 20))::uuid`
		remove = `DELETE FROM directory WHERE until <= $1 AND since IN (SELECT since FROM directory d WHERE page = 0 AND until <= $1
			AND (SELECT nid FROM notification WHERE nid >= ` + low + ` AND nid < ` + high + ` ORDER BY nid LIMIT 1) IS NULL)`
	)
	err := l.withoutTimeout(ctx, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, remove, before.UnixMilli())
		return err
	})
	if err != nil && sqlState(err) != permissionDenied {
		return fmt.Errorf("trim search index: %w", err)
	}
	return nil
}
