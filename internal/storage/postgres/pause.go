package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const pauseColumns = `p.id, p.type, p.channel, p.account, p.tenant, p.send_order, p.cause, p.why, p.placed_by, p.since, p.until, p.resumed_at, p.resumed_by, p.resume_why, p.first_expiry, p.declined,
	p.report, p.gap_start`

// pauseActiveSQL matches the pauses p that are active at time $1. A pause that releasePaused has marked stays
// ended, even if the clock is set back.
const pauseActiveSQL = `NOT p.released AND p.resumed_at IS NULL AND (p.until IS NULL OR p.until > $1)`

// Pause creates a pause and sets its ID and Since. If an identical pause is active, it
// returns that one, so retries and concurrent calls are safe.
func (l *Ledger) Pause(ctx context.Context, p notifier.Pause) (notifier.Pause, error) {
	const (
		turn = `SELECT pg_advisory_xact_lock(hashtextextended('notifier pauses', 0))`
		same = `SELECT ` + pauseColumns + ` FROM pause p WHERE p.type = $2 AND p.channel = $3 AND p.account = $4 AND p.tenant = $5
			AND p.send_order = $6 AND p.cause = $7 AND p.until IS NOT DISTINCT FROM $8 AND ` + pauseActiveSQL + ` ORDER BY p.since, p.id LIMIT 1`
		insert = `INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since, until, first_expiry)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)`
	)
	err := l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		if _, err := tx.Exec(ctx, turn); err != nil {
			return fmt.Errorf("lock pauses: %w", err)
		}
		p.Until = p.Until.Truncate(time.Microsecond).UTC()
		first, err := readPauses(ctx, tx, now, same, now, p.Type, p.Channel, p.Account, p.Tenant, p.Order, p.Cause, zeroToNull(p.Until))
		if err != nil {
			return fmt.Errorf("check for an existing entry: %w", err)
		}
		if len(first) > 0 {
			p = first[0]
			return nil
		}
		p.ID, p.Since = notifier.PauseID(l.ids.newID(now)), now
		_, err = tx.Exec(ctx, insert, p.ID, p.Type, p.Channel, p.Account, p.Tenant, p.Order, p.Cause, p.Why, p.By, now, zeroToNull(p.Until), zeroToNull(p.FirstExpiry))
		if err != nil {
			return err
		}
		return addPauseChange(ctx, tx, now, &p)
	})
	if err != nil {
		return notifier.Pause{}, fmt.Errorf("pause: %w", err)
	}
	return p, nil
}

// readPauses runs a query for pauseColumns, and computes each pause's EndedAt as of now.
func readPauses(ctx context.Context, db querier, now time.Time, text string, args ...any) (out []notifier.Pause, err error) {
	rows, _ := db.Query(ctx, text, args...) // ForEachRow returns the error
	var p notifier.Pause
	var since time.Time
	var until, resumed, expiry, gapStart pgtype.Timestamptz
	_, err = pgx.ForEachRow(rows, []any{&p.ID, &p.Type, &p.Channel, &p.Account, &p.Tenant, &p.Order, &p.Cause, &p.Why, &p.By, &since, &until,
		&resumed, &p.EndedBy, &p.EndedWhy, &expiry, &p.Declined, &p.Report, &gapStart}, func() error {
		p.Since, p.Until, p.FirstExpiry = since.UTC(), timeOrZero(until), timeOrZero(expiry)
		p.GapStart = timeOrZero(gapStart)
		p.EndedAt = ledger.PauseEnd(p.Until, timeOrZero(resumed), now)
		out = append(out, p)
		return nil
	})
	return out, err
}

// Resume ends a pause by writing one row. A housekeeping job then releases the paused deliveries
// in batches, and continue after a crash.
func (l *Ledger) Resume(ctx context.Context, id, by, why string) (p notifier.Pause, ended bool, err error) {
	const (
		// Only the call that ends the pause records who did so. A repeated call makes releasePaused look for
		// paused deliveries again.
		end   = `UPDATE pause p SET resumed_at = $1, resumed_by = $3, resume_why = $4 WHERE p.id = $2 AND ` + pauseActiveSQL
		again = `UPDATE pause p SET resumed_at = coalesce(resumed_at, $1), released = false WHERE id = $2 RETURNING ` + pauseColumns
	)
	var got []notifier.Pause
	err = l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		tag, err := tx.Exec(ctx, end, now, sanitizeText(id), sanitizeText(by), sanitizeText(why))
		if err != nil {
			return err
		}
		ended = tag.RowsAffected() > 0
		if got, err = readPauses(ctx, tx, now, again, now, sanitizeText(id)); err != nil || !ended {
			return err
		}
		return addPauseChange(ctx, tx, now, &got[0])
	})
	switch {
	case err != nil:
		return notifier.Pause{}, false, fmt.Errorf("resume: %w", err)
	case len(got) == 0:
		return notifier.Pause{}, false, ledger.NoSuch("pause")
	}
	return got[0], ended, nil
}

// RescheduleResumed makes releasePaused look again for the deliveries of a resumed pause. It does nothing to any other
// pause.
func (l *Ledger) RescheduleResumed(ctx context.Context, id string) error {
	const again = `UPDATE pause SET released = false WHERE id = $1 AND resumed_at IS NOT NULL`
	return l.inTransaction(ctx, func(tx pgx.Tx, _ time.Time) error {
		_, err := tx.Exec(ctx, again, sanitizeText(id))
		return err
	})
}

// maxEndedPauses limits the result of PausesEnded.
const maxEndedPauses = 200

// PausesEnded returns a limited number of pauses that ended since the given time,
// newest first.
func (l *Ledger) PausesEnded(ctx context.Context, since time.Time) ([]notifier.Pause, error) {
	const list = `SELECT ` + pauseColumns + ` FROM pause p WHERE NOT (` + pauseActiveSQL + `) AND least(p.until, p.resumed_at) >= $2
		ORDER BY least(p.until, p.resumed_at) DESC, p.id LIMIT $3`
	return l.listPauses(ctx, l.reads, list, since, maxEndedPauses)
}

// Pauses returns the active pauses, oldest first.
func (l *Ledger) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	const list = `SELECT ` + pauseColumns + ` FROM pause p WHERE ` + pauseActiveSQL + ` ORDER BY p.since, p.id`
	// A node stops sending while its pauses are out of date, so this query must not wait behind searches.
	return l.listPauses(ctx, l.hot, list)
}

// RewindResumedAt returns when a notifier.PauseRewound was last resumed, or zero if none was.
func (l *Ledger) RewindResumedAt(ctx context.Context) (time.Time, error) {
	const last = `SELECT ` + pauseColumns + ` FROM pause p WHERE p.cause = 'ledger_rewound' AND p.resumed_at IS NOT NULL
		ORDER BY p.resumed_at DESC LIMIT 1`
	found, err := readPauses(ctx, l.hot, time.Time{}, last) // see Pauses
	if err != nil || len(found) == 0 {
		return time.Time{}, err
	}
	return found[0].EndedAt, nil
}

// listPauses runs a query for pauseColumns, with the current time as $1.
func (l *Ledger) listPauses(ctx context.Context, db querier, list string, args ...any) (out []notifier.Pause, err error) {
	now, err := l.readNow(ctx)
	if err == nil {
		out, err = readPauses(ctx, db, now, list, append([]any{now}, args...)...)
	}
	if err != nil {
		return nil, fmt.Errorf("list the pauses: %w", err)
	}
	return out, nil
}

// DeclinePause ends an active pause without approving its deliveries.
func (l *Ledger) DeclinePause(ctx context.Context, id, by, why string) error {
	const end = `UPDATE pause p SET declined = true, resumed_at = $1, resumed_by = $3, resume_why = $4 WHERE p.id = $2 AND ` + pauseActiveSQL
	return l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		tag, err := tx.Exec(ctx, end, now, sanitizeText(id), sanitizeText(by), sanitizeText(why))
		if tag.RowsAffected() == 0 {
			return err
		}
		return addChange(ctx, tx, now, &journal.Change{Pauses: []string{id}})
	})
}

// Approvals returns the last resumed cap pause of each tenant and type.
func (l *Ledger) Approvals(ctx context.Context) ([]notifier.Pause, error) {
	const list = `SELECT DISTINCT ON (p.tenant, p.type) ` + pauseColumns + ` FROM pause p
		WHERE p.cause = 'cap' AND NOT p.declined AND p.resumed_at IS NOT NULL ORDER BY p.tenant DESC, p.type DESC, p.resumed_at DESC`
	return readPauses(ctx, l.hot, time.Time{}, list) // see Pauses
}
