package sqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
)

// This file feeds the journal. The methods are documented on store.Journaled.

// addChange adds a row to the table unjournaled.
func (w *writer) addChange(c *journal.Change) error {
	if c.IsEmpty() {
		return nil
	}
	if _, err := w.exec(`INSERT INTO unjournaled (at, body) VALUES (?, ?)`, toMicros(w.now), journal.EncodeColumn(c)); err != nil {
		return fmt.Errorf("keep the change for the journal: %w", err)
	}
	return nil
}

func (w *writer) addSuppressionChange(ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	return w.addChange(&journal.Change{Suppressions: ids})
}

// addPauseChange is addChange for a pause. The pause of a restore concerns only one copy of the ledger.
func (w *writer) addPauseChange(p *notifier.Pause) error {
	if p.Cause == notifier.PauseRewound {
		return nil
	}
	return w.addChange(&journal.Change{Pauses: []string{p.ID}})
}

// writeUncounted is like write, for bookkeeping that Commits omits.
func (l *Ledger) writeUncounted(ctx context.Context, name string, run func(*writer) error) error {
	return l.write(ctx, name, func(w *writer) error {
		changed := w.changed
		defer func() { w.changed = changed }()
		return run(w)
	})
}

// execUncounted runs one statement with writeUncounted.
func (l *Ledger) execUncounted(ctx context.Context, name, statement string, args ...any) error {
	return l.writeUncounted(ctx, name, func(w *writer) error {
		_, err := w.exec(statement, args...)
		return err
	})
}

// Unjournaled returns the newest changes that the journal may lack.
func (l *Ledger) Unjournaled(ctx context.Context, limit int) (all []journal.Change, err error) {
	err = l.inSnapshot(ctx, func(c *conn) error {
		return c.forEachRow(`SELECT id, at, body FROM unjournaled ORDER BY id DESC LIMIT ?`, func(r row) error {
			all = append(all, journal.Change{ID: r.int(0), At: r.time(1)})
			return journal.DecodeChange(r.str(2), &all[len(all)-1])
		}, int64(limit))
	})
	if err != nil {
		return nil, fmt.Errorf("list the changes for the journal: %w", err)
	}
	return all, nil
}

// RecordBacklog adds a change with only a backlog.
func (l *Ledger) RecordBacklog(ctx context.Context, since time.Time) error {
	return l.writeUncounted(ctx, "record the journal's backlog", func(w *writer) error { return w.addChange(&journal.Change{Backlog: since}) })
}

// DeleteUnjournaled deletes changes.
func (l *Ledger) DeleteUnjournaled(ctx context.Context, ids []int64) error {
	return l.writeUncounted(ctx, "delete journaled changes", func(w *writer) (err error) {
		for i := 0; i < len(ids) && err == nil; i++ {
			_, err = w.exec(`DELETE FROM unjournaled WHERE id = ?`, ids[i])
		}
		return err
	})
}

// TrimUnjournaled deletes the changes that the journal would no longer keep.
func (l *Ledger) TrimUnjournaled(ctx context.Context) error {
	const remove = `DELETE FROM unjournaled WHERE id IN (SELECT id FROM unjournaled ORDER BY id LIMIT 100000) AND at < ?`
	return l.execUncounted(ctx, "delete old changes", remove, toMicros(l.now().Add(-journal.ChoicesKept)))
}

// SuppressionsByID returns active and ended suppressions of any tenant.
func (l *Ledger) SuppressionsByID(ctx context.Context, ids []string) (all []notifier.Suppression, err error) {
	err = l.inSnapshot(ctx, func(c *conn) (err error) {
		for i := 0; i < len(ids) && err == nil; i++ {
			err = c.forEachRow(`SELECT `+suppressionColumns+` FROM suppression s WHERE s.id = ?`, func(r row) error {
				all = append(all, scanSuppression(r))
				return nil
			}, ids[i])
		}
		return err
	})
	return all, err
}

// PausesByID returns pauses. EndedAt is set only for those that were resumed.
func (l *Ledger) PausesByID(ctx context.Context, ids []string) (all []notifier.Pause, err error) {
	err = l.inSnapshot(ctx, func(c *conn) error {
		for _, id := range ids {
			found, err := queryPauses(c, time.Time{}, `SELECT `+pauseColumns+` FROM pause p WHERE p.id = ?`, id)
			if err != nil {
				return err
			}
			all = append(all, found...)
		}
		return nil
	})
	return all, err
}

// Identify returns the records that identify deliveries in the journal.
func (l *Ledger) Identify(ctx context.Context, ids []notifier.DeliveryID) (all []journal.Record, err error) {
	const find = `SELECT n.tenant, n.key, d.effect_key, d.redrive_of IS NOT NULL, coalesce(i.keep_until, 0)
		FROM (SELECT d, ordinal FROM outcome WHERE nid = ?1 AND ordinal = ?2 UNION ALL SELECT d, ordinal FROM queue WHERE nid = ?1 AND ordinal = ?2) q
		CROSS JOIN delivery d ON d.d = q.d CROSS JOIN notification n ON n.n = ` + queueParentSQL + `
		LEFT JOIN idem i ON i.tenant = n.tenant AND i.key = n.key AND i.n = n.n`
	err = l.inSnapshot(ctx, func(c *conn) (err error) {
		for i := 0; i < len(ids) && err == nil; i++ {
			err = c.forEachRow(find, func(r row) error {
				all = append(all, journal.Record{ID: ids[i], Key: journal.KeyDigest(r.str(0), r.str(1)), Effect: journal.EffectDigest(r.str(2)),
					Redrive: r.bool(3), KeyExpiry: r.time(4)})
				return nil
			}, ids[i].Notification[:], int64(ids[i].Ordinal))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("identify deliveries: %w", err)
	}
	return all, nil
}

// JournalState returns what the ledger stores about its journal.
func (l *Ledger) JournalState(ctx context.Context) (s journal.State, err error) {
	const read = `SELECT position, skips, repair, (SELECT coalesce(max(keep_until), 0) FROM lost_record) FROM journal_state`
	err = l.inSnapshot(ctx, func(c *conn) error {
		r, err := c.queryRow(read)
		if r == nil {
			return errOrMissing(err)
		}
		s = journal.State{Position: journal.Position(r.int(0)), LostUntil: r.time(3)}
		return s.Decode(r.str(1), r.str(2))
	})
	if err != nil {
		return s, fmt.Errorf("read the journal's position: %w", err)
	}
	return s, nil
}

// StorePosition sets the position. The ledger cannot lose commits while it is open, so it needs no mark.
func (l *Ledger) StorePosition(ctx context.Context, _ string, at journal.Position, _ string) error {
	return l.execUncounted(ctx, "store the journal's position", `UPDATE journal_state SET position = ?, skips = '[]'`, int64(at))
}

// StoreProgress records a replay.
func (l *Ledger) StoreProgress(ctx context.Context, p *journal.Progress) error {
	return l.write(ctx, "store the journal's report", func(w *writer) error {
		n, err := w.exec(`UPDATE journal_state SET position = ?, repair = ? WHERE position = ?`, int64(p.To), journal.EncodeColumn(p.Repair), int64(p.From))
		if n > 0 {
			_, err = w.exec(`UPDATE pause SET report = ?, gap_start = ? WHERE id = ?`, p.Report, toMicros(p.Repair.GapStart), p.Repair.Pause)
		}
		return err
	})
}

// StoreSkips sets the choices that the next replay omits.
func (l *Ledger) StoreSkips(ctx context.Context, skips []journal.Skip) error {
	return l.execUncounted(ctx, "store the choices to skip", `UPDATE journal_state SET skips = ?`, journal.EncodeColumn(skips))
}

// RenameJournal fails, because the copies of a SQLite ledger never share a journal.
func (*Ledger) RenameJournal(context.Context, string) error { return errors.ErrUnsupported }
