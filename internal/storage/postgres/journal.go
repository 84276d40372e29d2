package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
)

// This file feeds the journal. The methods are documented on store.Journaled.

// journalSuppressionsSQL is a WITH query that adds a journal.Change for the suppressions that the query p returns.
const journalSuppressionsSQL = `journaled AS (INSERT INTO unjournaled (at, body)
	SELECT ` + sqlNow + `, json_build_object('suppressions', array_agg(id)) FROM p HAVING count(*) > 0)`

const addChangeSQL = `INSERT INTO unjournaled (at, body) VALUES (` + sqlNow + `, $2)`

// addChange adds a row to the table unjournaled.
func addChange(ctx context.Context, tx pgx.Tx, now time.Time, c *journal.Change) error {
	if c.IsEmpty() {
		return nil
	}
	if _, err := tx.Exec(ctx, addChangeSQL, now, journal.EncodeColumn(c)); err != nil {
		return fmt.Errorf("keep the change for the journal: %w", err)
	}
	return nil
}

// addPauseChange is addChange for a pause. The pause of a restore concerns only one copy of the ledger.
func addPauseChange(ctx context.Context, tx pgx.Tx, now time.Time, p *notifier.Pause) error {
	if p.Cause == notifier.PauseRewound {
		return nil
	}
	return addChange(ctx, tx, now, &journal.Change{Pauses: []string{p.ID}})
}

// execWithChange runs a statement and adds a change, in one round trip and one commit.
func (l *Ledger) execWithChange(ctx context.Context, c *journal.Change, statement string, args ...any) error {
	both := new(pgx.Batch)
	both.Queue(statement, args...)
	both.Queue(addChangeSQL, l.clockArgument(), journal.EncodeColumn(c))
	if err := l.hot.SendBatch(ctx, both).Close(); err != nil {
		return err
	}
	l.commits.Add(1)
	return nil
}

// Unjournaled returns the newest changes that the journal may lack.
func (l *Ledger) Unjournaled(ctx context.Context, limit int) ([]journal.Change, error) {
	rows, _ := l.hot.Query(ctx, `SELECT id, at, body FROM unjournaled ORDER BY id DESC LIMIT $1`, limit) // CollectRows returns the error
	all, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c journal.Change, err error) {
		var body string
		if err := row.Scan(&c.ID, &c.At, &body); err != nil {
			return c, err
		}
		c.At = c.At.UTC()
		return c, journal.DecodeChange(body, &c)
	})
	if err != nil {
		return nil, fmt.Errorf("list the changes for the journal: %w", err)
	}
	return all, nil
}

// RecordBacklog adds a change with only a backlog.
func (l *Ledger) RecordBacklog(ctx context.Context, since time.Time) error {
	_, err := l.hot.Exec(ctx, addChangeSQL, l.clockArgument(), journal.EncodeColumn(&journal.Change{Backlog: since}))
	return err
}

// DeleteUnjournaled deletes changes. It skips those that another node is deleting.
func (l *Ledger) DeleteUnjournaled(ctx context.Context, ids []int64) error {
	const remove = `DELETE FROM unjournaled WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM unnest($1::bigint[]) AS s(id)
		CROSS JOIN LATERAL (SELECT ctid FROM unjournaled f WHERE f.id = s.id FOR UPDATE SKIP LOCKED) x))`
	_, err := l.hot.Exec(ctx, remove, ids)
	return err
}

// TrimUnjournaled deletes the changes that the journal would no longer keep.
func (l *Ledger) TrimUnjournaled(ctx context.Context) error {
	const remove = `DELETE FROM unjournaled WHERE ctid = ANY (ARRAY (SELECT ctid FROM unjournaled ORDER BY id LIMIT 100000))
		AND at < ` + sqlNow + ` - make_interval(secs => $2)`
	_, err := l.hot.Exec(ctx, remove, l.clockArgument(), journal.ChoicesKept.Seconds())
	return err
}

// SuppressionsByID returns active and ended suppressions of any tenant.
func (l *Ledger) SuppressionsByID(ctx context.Context, ids []string) ([]notifier.Suppression, error) {
	return listSuppressions(ctx, l.hot, `unnest($1::text[]) AS wanted(id) CROSS JOIN LATERAL (SELECT * FROM suppression f WHERE f.id = wanted.id OFFSET 0) s`, ids)
}

// PausesByID returns pauses. EndedAt is set only for those that were resumed.
func (l *Ledger) PausesByID(ctx context.Context, ids []string) ([]notifier.Pause, error) {
	return readPauses(ctx, l.hot, time.Time{}, `SELECT `+pauseColumns+` FROM pause p WHERE p.id = ANY ($1)`, ids)
}

// Identify returns the records that identify deliveries in the journal.
func (l *Ledger) Identify(ctx context.Context, ids []notifier.DeliveryID) (all []journal.Record, err error) {
	const find = `SELECT s.nid, s.ordinal, n.tenant, n.key, d.effect_key, d.redrive_of IS NOT NULL, i.keep_until
		FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT * FROM notification f WHERE f.nid = s.nid AND f.nid BETWEEN $day OFFSET 0) n
		CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal OFFSET 0) d
		LEFT JOIN LATERAL (SELECT * FROM idem f WHERE f.tenant = n.tenant AND f.key = n.key OFFSET 0) i ON i.nid = s.nid`
	for day, its := range groupByDay(ids) {
		nids, ordinals := splitIDs(its)
		rows, _ := l.hot.Query(ctx, withDayBounds(find, day), nids, ordinals) // ForEachRow returns the error
		var r journal.Record
		var tenant, key string
		var packed []byte
		var keepUntil pgtype.Timestamptz
		_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&r.ID.Notification), &r.ID.Ordinal, &tenant, &key, &packed, &r.Redrive, &keepUntil}, func() error {
			effectKey, _ := unpackString(packed) // a corrupt delivery is never sent
			r.Key = journal.KeyDigest(tenant, key)
			r.Effect = journal.EffectDigest(effectKey)
			r.KeyExpiry = timeOrZero(keepUntil)
			all = append(all, r)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("identify deliveries: %w", err)
		}
	}
	return all, nil
}

// JournalState returns what the ledger stores about its journal.
func (l *Ledger) JournalState(ctx context.Context) (s journal.State, err error) {
	const read = `SELECT name, position, skips, repair, (SELECT keep_until FROM lost_record ORDER BY keep_until DESC LIMIT 1) FROM journal_state`
	var skips, repair string
	var lostUntil pgtype.Timestamptz
	if err := l.hot.QueryRow(ctx, read).Scan(&s.Name, &s.Position, &skips, &repair, &lostUntil); err != nil {
		return s, fmt.Errorf("read the journal's position: %w", err)
	}
	s.LostUntil = timeOrZero(lostUntil)
	return s, s.Decode(skips, repair)
}

// StorePosition sets the position, unless the ledger may have lost commits that are not repaired yet.
func (l *Ledger) StorePosition(ctx context.Context, name string, at journal.Position, checked string) error {
	const store = `UPDATE journal_state SET position = $6, skips = '[]' WHERE name = $5 AND $2::bigint > 0
		AND EXISTS (SELECT FROM mark m WHERE ` + knowsMarkSQL + ` AND (` + isLoadedSQL + `) IS NOT TRUE) AND NOT ` + isPausedSQL
	m, err := parseMark(checked)
	if err != nil {
		return err
	}
	conn, err := l.acquireTrustedConn(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	_, err = conn.Exec(ctx, store, m.resumed, m.n, m.token, recentMarks, name, at)
	return err
}

// StoreProgress records a replay.
func (l *Ledger) StoreProgress(ctx context.Context, p *journal.Progress) error {
	const store = `WITH stored AS (UPDATE journal_state SET position = $2, repair = $3 WHERE position = $1 RETURNING 1)
		UPDATE pause SET report = $5, gap_start = $6 WHERE id = $4 AND EXISTS (SELECT FROM stored)`
	_, err := l.hot.Exec(ctx, store, p.From, p.To, journal.EncodeColumn(p.Repair), p.Repair.Pause, sanitizeText(p.Report), zeroToNull(p.Repair.GapStart))
	return err
}

// StoreSkips sets the choices that the next replay omits.
func (l *Ledger) StoreSkips(ctx context.Context, skips []journal.Skip) error {
	_, err := l.hot.Exec(ctx, `UPDATE journal_state SET skips = $1`, journal.EncodeColumn(skips))
	return err
}

// RenameJournal switches to another journal.
func (l *Ledger) RenameJournal(ctx context.Context, name string) error {
	_, err := l.hot.Exec(ctx, `UPDATE journal_state SET name = $1, position = 0 WHERE name <> $1`, name)
	return err
}
