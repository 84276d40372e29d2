package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const pauseColumns = `p.id, p.type, p.channel, p.account, p.tenant, p.send_order, p.cause, p.why, p.placed_by, p.since, p.until, p.resumed_at, p.resumed_by, p.resume_why, p.first_expiry, p.declined,
	p.report, p.gap_start`

// pauseActiveSQL matches the pauses p that are active at a given time. A pause that releasePaused has marked
// stays ended, even if the clock is set back.
const pauseActiveSQL = `p.released = 0 AND p.resumed_at = 0 AND (p.until = 0 OR p.until > ?)`

// Pause creates a pause and sets its ID and Since. If an identical pause is active, it
// returns that one, so retries and concurrent calls are safe.
func (l *Ledger) Pause(ctx context.Context, p notifier.Pause) (notifier.Pause, error) {
	return writeValue(ctx, l, "pause", func(w *writer) (notifier.Pause, error) {
		return w.insertPause(p)
	})
}

func (w *writer) insertPause(p notifier.Pause) (notifier.Pause, error) {
	const (
		same = `SELECT ` + pauseColumns + ` FROM pause p WHERE p.type = ? AND p.channel = ? AND p.account = ? AND p.tenant = ?
			AND p.send_order = ? AND p.cause = ? AND p.until = ? AND ` + pauseActiveSQL + ` ORDER BY p.since, p.id LIMIT 1`
		insert = `INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since, until, first_expiry, resumed_at, released)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0, 0)`
	)
	channel, order, cause, until := string(p.Channel), string(p.Order), string(p.Cause), toMicros(p.Until)
	r, err := w.queryRow(same, p.Type, channel, p.Account, p.Tenant, order, cause, until, toMicros(w.now))
	if err != nil {
		return p, fmt.Errorf("check for an existing entry: %w", err)
	}
	if r != nil {
		return scanPause(r, w.now), nil
	}
	p.ID, p.Since, p.Until = notifier.PauseID(w.ids.nextID(w.now)), w.now, fromMicros(until)
	_, err = w.exec(insert, p.ID, p.Type, channel, p.Account, p.Tenant, order, cause, p.Why, p.By, toMicros(w.now), until, toMicros(p.FirstExpiry))
	if err != nil {
		return p, err
	}
	return p, w.addPauseChange(&p)
}

func scanPause(r row, now time.Time) notifier.Pause {
	return notifier.Pause{
		ID: r.str(0), Type: r.str(1), Channel: notifier.Channel(r.str(2)), Account: r.str(3), Tenant: r.str(4), Order: notifier.Order(r.str(5)),
		Cause: notifier.PauseCause(r.str(6)), Why: r.str(7), By: r.str(8), Since: r.time(9), Until: r.time(10),
		EndedAt: ledger.PauseEnd(r.time(10), r.time(11), now), EndedBy: r.str(12), EndedWhy: r.str(13), FirstExpiry: r.time(14),
		Declined: r.int(15) != 0, Report: r.str(16), GapStart: r.time(17),
	}
}

// Resume ends a pause by writing one row. A housekeeping job then releases the paused deliveries
// in batches, and continue after a crash.
func (l *Ledger) Resume(ctx context.Context, id, by, why string) (p notifier.Pause, ended bool, err error) {
	const (
		find = `SELECT ` + pauseColumns + ` FROM pause p WHERE p.id = ?`
		// Only the call that ends the pause records who did so. Calling Resume again restarts the search for deliveries
		// to release.
		end   = `UPDATE pause AS p SET resumed_at = ?, resumed_by = ?, resume_why = ? WHERE p.id = ? AND ` + pauseActiveSQL
		again = `UPDATE pause SET resumed_at = CASE resumed_at WHEN 0 THEN ? ELSE resumed_at END, released = 0 WHERE id = ?`
	)
	err = l.writeAndWait(ctx, func(w *writer) error {
		l.releaseScan.resumes.Add(1)
		n, err := w.exec(end, toMicros(w.now), by, why, id, toMicros(w.now))
		if err != nil {
			return err
		}
		ended = n > 0
		if _, err := w.exec(again, toMicros(w.now), id); err != nil {
			return err
		}
		r, err := w.queryRow(find, id)
		switch {
		case err != nil:
			return err
		case r == nil:
			return ledger.NoSuch("pause")
		}
		if p = scanPause(r, w.now); !ended {
			return nil
		}
		return w.addPauseChange(&p)
	})
	if err != nil {
		return notifier.Pause{}, false, fmt.Errorf("resume: %w", err)
	}
	return p, ended, nil
}

// RescheduleResumed makes releasePaused look again for the deliveries of a resumed pause. It does nothing to any other
// pause.
func (l *Ledger) RescheduleResumed(ctx context.Context, id string) error {
	const again = `UPDATE pause SET released = 0 WHERE id = ? AND resumed_at <> 0`
	return l.writeAndWait(ctx, func(w *writer) error {
		l.releaseScan.resumes.Add(1)
		_, err := w.exec(again, id)
		return err
	})
}

// Pauses returns the active pauses, oldest first.
func (l *Ledger) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	const list = `SELECT ` + pauseColumns + ` FROM pause p WHERE ` + pauseActiveSQL + ` ORDER BY p.since, p.id`
	return l.listPauses(ctx, list, toMicros(l.now()))
}

const maxEndedPauses = 200

// PausesEnded returns a limited number of pauses that ended since the given time,
// newest first.
func (l *Ledger) PausesEnded(ctx context.Context, since time.Time) (out []notifier.Pause, err error) {
	const (
		over = `CASE WHEN p.until > 0 AND (p.resumed_at = 0 OR p.until < p.resumed_at) THEN p.until ELSE p.resumed_at END`
		list = `SELECT ` + pauseColumns + ` FROM pause p WHERE NOT (` + pauseActiveSQL + `) AND ` + over + ` >= ? ORDER BY ` + over + ` DESC, p.id LIMIT ?`
	)
	err = l.inPageSnapshot(ctx, func(r *timelineReader) (err error) {
		out, err = queryPauses(r.conn, l.now(), list, r.now, toMicros(since), int64(maxEndedPauses))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the ended pauses: %w", err)
	}
	return out, nil
}

// RewindResumedAt returns when a notifier.PauseRewound was last resumed, or zero if none was.
func (l *Ledger) RewindResumedAt(ctx context.Context) (time.Time, error) {
	const last = `SELECT ` + pauseColumns + ` FROM pause p WHERE p.cause = 'ledger_rewound' AND p.resumed_at > 0
		ORDER BY p.resumed_at DESC LIMIT 1`
	found, err := l.listPauses(ctx, last)
	if err != nil || len(found) == 0 {
		return time.Time{}, err
	}
	return found[0].EndedAt, nil
}

// listPauses runs a query for pauseColumns. A node stops sending while its pauses are out of date, so it must not wait
// for the connections that searches use.
func (l *Ledger) listPauses(ctx context.Context, list string, args ...any) (out []notifier.Pause, err error) {
	err = l.inSnapshot(ctx, func(c *conn) (err error) {
		out, err = queryPauses(c, l.now(), list, args...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the pauses: %w", err)
	}
	return out, nil
}

func queryPauses(c *conn, now time.Time, list string, args ...any) (out []notifier.Pause, err error) {
	err = c.forEachRow(list, func(r row) error {
		out = append(out, scanPause(r, now))
		return nil
	}, args...)
	return out, err
}

// DeclinePause ends an active pause without approving its deliveries.
func (l *Ledger) DeclinePause(ctx context.Context, id, by, why string) error {
	const end = `UPDATE pause AS p SET declined = 1, resumed_at = ?, resumed_by = ?, resume_why = ? WHERE p.id = ? AND ` + pauseActiveSQL
	return l.writeAndWait(ctx, func(w *writer) error {
		if n, err := w.exec(end, toMicros(w.now), by, why, id, toMicros(w.now)); n == 0 {
			return err
		}
		return w.addChange(&journal.Change{Pauses: []string{id}})
	})
}

// Approvals returns the last resumed cap pause of each tenant and type.
func (l *Ledger) Approvals(ctx context.Context) ([]notifier.Pause, error) {
	// The columns come from the row with the maximum.
	return l.listPauses(ctx, `SELECT `+pauseColumns+` FROM pause p WHERE cause = 'cap' AND NOT declined GROUP BY tenant, type HAVING max(resumed_at) > 0`)
}
