package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
)

const (
	// maxRecentWrites is how many writes are remembered. Only the last commit matters, because commits become durable
	// in order, but concurrent commits can be recorded in another order.
	maxRecentWrites = 16
	// recentWriteKept is how long a write is remembered while the server does not change. By then, a mark covers it.
	// Keeping it longer would mistake a deliberate deletion for a loss, at the server's next restart.
	recentWriteKept = 5 * time.Second
)

// recentWrites remembers the last notifications, suppressions and consents that this process has stored. They can be newer than
// every mark, so a failover can lose them and keep the marks.
//
// Comparing WAL positions or transaction IDs instead would not work: Aurora has no WAL positions, and a new primary
// reuses the IDs of lost transactions.
type recentWrites struct {
	mu sync.Mutex
	// writes is ordered from oldest to newest.
	writes []recentWrite
	// server is the result of Ledger.Changes for the server that stored the writes.
	server int64
	// started is true after the first check. Without checks, old writes would never be forgotten.
	started bool
}

type recentWrite struct {
	row        writtenRow
	recordedAt time.Time
}

// writtenRow identifies a notification, a suppression or a consent.
type writtenRow struct {
	notification notifier.ID
	suppression  string
	// consent is the subject of a choice that was made at chosenAt.
	consent  string
	chosenAt time.Time
}

// isChecked requires r.mu.
func (r *recentWrites) isChecked(server int64) bool { return r.started && server == r.server }

// record remembers a row of the current server. While the previous server's rows await their check, it does nothing,
// so that new rows cannot displace them.
func (r *recentWrites) record(row writtenRow, server int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isChecked(server) {
		return
	}
	if len(r.writes) == maxRecentWrites {
		r.writes = slices.Delete(r.writes, 0, 1)
	}
	r.writes = append(r.writes, recentWrite{row: row, recordedAt: time.Now()})
}

// listUnchecked returns the writes that an earlier server stored. If the server has not changed, it forgets the old
// writes instead.
func (r *recentWrites) listUnchecked(server int64) (writes []recentWrite, changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isChecked(server) {
		return slices.Clone(r.writes), true
	}
	r.writes = slices.DeleteFunc(r.writes, func(w recentWrite) bool { return time.Since(w.recordedAt) > recentWriteKept })
	return nil, false
}

// markChecked starts to remember the rows of a new server.
func (r *recentWrites) markChecked(server int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = nil
	r.server = server
	r.started = true
}

// recordWrite remembers a row whose commit has just succeeded. The row must be new, because an older one would displace
// a write that can still be lost.
func (l *Ledger) recordWrite(row writtenRow) { l.recentWrites.record(row, l.Changes()) }

// hasRecentWrites reports whether the ledger has the rows that this process last stored on an earlier server, or a
// ledger_rewound pause has been resumed since the mark was issued. The zero mark skips the check.
//
// Call it only after the server has passed the check of that mark. A read-only server that merely lags fails that check
// with an error, so it reports no loss.
func (l *Ledger) hasRecentWrites(ctx context.Context, since mark) (bool, error) {
	server := l.Changes()
	writes, changed := l.recentWrites.listUnchecked(server)
	if !changed {
		return true, nil
	}
	if since == (mark{}) {
		writes = nil
	}
	for _, w := range slices.Backward(writes) {
		found, err := l.hasRow(ctx, w.row, since)
		if err != nil {
			return false, fmt.Errorf("look up this node's last writes: %w", err)
		}
		if l.Changes() != server {
			return false, errServerUnchecked
		}
		if !found {
			return false, nil
		}
	}
	l.recentWrites.markChecked(server)
	return true, nil
}

// hasRow reports whether the ledger has a row, or lacks it for a known reason.
func (l *Ledger) hasRow(ctx context.Context, row writtenRow, since mark) (found bool, err error) {
	const (
		findSuppression = `SELECT ` + rewindResumedSQL + ` > $1::bigint OR EXISTS (SELECT 1 FROM suppression WHERE id = $2)`
		findConsent     = `SELECT ` + rewindResumedSQL + ` > $1::bigint OR EXISTS (SELECT 1 FROM consent WHERE subject = $2 AND chosen_at >= $3)`
		// Retention can delete a notification while this process is disconnected, but not before it is a day old.
		findNotification = `SELECT ` + rewindResumedSQL + ` > $2::bigint OR EXISTS (SELECT 1 FROM notification WHERE nid = $3 AND nid BETWEEN $day)
			OR $4::timestamptz < ` + sqlNow + ` - interval '12 hours'`
	)
	if row.suppression != "" {
		err = l.hot.QueryRow(ctx, findSuppression, since.resumed, row.suppression).Scan(&found)
		return found, err
	}
	if row.consent != "" {
		err = l.hot.QueryRow(ctx, findConsent, since.resumed, row.consent, row.chosenAt).Scan(&found)
		return found, err
	}
	id := row.notification
	err = l.hot.QueryRow(ctx, withDayBounds(findNotification, idDay(id)), l.clockArgument(), since.resumed, [16]byte(id), id.Time()).Scan(&found)
	return found, err
}
