package sqlite

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// releaseSlice is how many paused deliveries one run releases. It keeps the commit short, and is
	// about as many as can be sent before the next run.
	releaseSlice = 5000
	// releaseWindow is how many paused deliveries one query examines, and releaseTime is how long one run keeps
	// querying. Both are needed because a pause that is still active may hold millions of deliveries.
	releaseWindow = 20_000
	releaseTime   = 500 * time.Millisecond
)

// releaseScan tracks the scan of paused deliveries, in key order, after a pause has ended.
type releaseScan struct {
	mu sync.Mutex
	// ended lists the pauses that had ended when the scan began. It is nil between scans.
	ended []string
	nid   []byte // the last key scanned
	ch    int64
	// resumes counts calls to Resume, and began is its value when the scan began. If they differ, another scan is
	// needed, because a delivery may have been paused in the range that was already scanned.
	resumes atomic.Int64
	began   int64
}

// releasable is a paused delivery that no active pause matches.
type releasable struct {
	nid      []byte
	ch, lane int64
}

// releasePaused releases a batch of the paused deliveries that no active pause matches any longer. If no pause has
// ended since the last complete scan, it reads only the pause table.
func (l *Ledger) releasePaused(ctx context.Context) error {
	const over = `SELECT p.id FROM pause p WHERE p.released = 0 AND NOT (` + pauseActiveSQL + `)`
	p := &l.releaseScan
	p.mu.Lock()
	defer p.mu.Unlock()
	resumes := p.resumes.Load()
	var ended []string
	err := queryEachRow(ctx, preparedReads{l}, over, func(scan func(...any) error) error {
		var id string
		err := scan(&id)
		ended = append(ended, id)
		return err
	}, toMicros(l.now()))
	if err != nil || len(ended) == 0 {
		p.ended = nil
		return err
	}
	if p.ended == nil {
		p.ended, p.began, p.nid, p.ch = ended, resumes, []byte{0}, 0
	}
	for start := time.Now(); p.ended != nil && time.Since(start) < releaseTime; {
		if full, err := l.releaseNextWindow(ctx, p); err != nil || full {
			return err
		}
	}
	return nil
}

// releaseNextWindow scans the next releaseWindow rows. full is true if it released releaseSlice deliveries.
func (l *Ledger) releaseNextWindow(ctx context.Context, p *releaseScan) (full bool, err error) {
	const (
		paused     = `queue q INDEXED BY queue_paused`
		within     = `q.timed AND q.reason = 'paused' AND (q.nid, q.ordinal) > (?, ?)`
		end        = `SELECT q.nid, q.ordinal FROM ` + paused + ` WHERE ` + within + ` ORDER BY q.nid, q.ordinal LIMIT 1 OFFSET ?`
		shortLived = `(SELECT ` + isShortLivedSQL + ` FROM delivery d WHERE d.d = q.d)`
	)
	find := `SELECT q.nid, q.ordinal, q.lane
		FROM ` + paused + ` CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` CROSS JOIN lane l ON l.id = q.lane
		WHERE ` + within + ` AND (q.nid, q.ordinal) <= (?, ?) AND q.due > ?
			AND NOT EXISTS (SELECT 1 FROM pause p WHERE ` + pauseActiveSQL + ` AND ` + ledger.PauseMatchesSQL("n", shortLived) + `)
		LIMIT ?`
	nid, ch, last := []byte{0xff}, int64(0), true
	err = queryEachRow(ctx, l.urgentReads, end, func(scan func(...any) error) error {
		last = false
		return scan(&nid, &ch)
	}, p.nid, p.ch, int64(releaseWindow-1))
	if err != nil {
		return false, fmt.Errorf("scan paused deliveries: %w", err)
	}
	now := toMicros(l.now())
	free, err := queryAll(ctx, l.urgentReads, "find deliveries to resume", find, func(r *releasable, scan func(...any) error) error {
		return scan(&r.nid, &r.ch, &r.lane)
	}, p.nid, p.ch, nid, ch, now, now, int64(releaseSlice))
	if err != nil {
		return false, err
	}
	if last || len(free) > 0 {
		err = l.writeAndWait(ctx, func(w *writer) error {
			if err := w.releaseDeliveries(free); err != nil || !last || len(free) == releaseSlice {
				return err
			}
			return w.markPausesReleased(p)
		})
	}
	switch {
	case err != nil:
		return false, err
	case len(free) == releaseSlice:
		return true, nil // the window may contain more
	case last:
		p.ended = nil
	default:
		p.nid, p.ch = nid, ch
	}
	return false, nil
}

// releaseDeliveries releases the given deliveries, if they are still paused.
func (w *writer) releaseDeliveries(free []releasable) error {
	const due = `UPDATE queue SET reason = 'due', timed = 0, due = ? WHERE nid = ? AND ordinal = ? AND state = 'pending' AND timed AND reason = 'paused'`
	for _, f := range free {
		n, err := w.exec(due, toMicros(w.now), f.nid, f.ch)
		if err != nil {
			return fmt.Errorf("reschedule deliveries: %w", err)
		}
		w.moved[queueGroup{f.lane, notifier.StatePending, notifier.ReasonPaused}] -= int64(n)
		w.moved[queueGroup{f.lane, notifier.StatePending, notifier.ReasonDue}] += int64(n)
	}
	return nil
}

// markPausesReleased marks the pauses in p.ended as fully released. If Resume was called during the scan, it does nothing, so
// that the next run scans again.
func (w *writer) markPausesReleased(p *releaseScan) error {
	if p.resumes.Load() != p.began {
		return nil
	}
	for _, id := range p.ended {
		if _, err := w.exec(`UPDATE pause SET released = 1 WHERE id = ?`, id); err != nil {
			return fmt.Errorf("mark pause as released: %w", err)
		}
	}
	return nil
}
