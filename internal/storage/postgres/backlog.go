package postgres

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

// waitReason is the SQL for why a row of the later table is waiting at time $1. A delivery that was only waiting for a
// certain time counts as due once that time has passed.
var waitReason = `CASE WHEN due <= $1 AND ` + isTimedSQL + ` THEN 'due' ELSE reason END`

// queuedLanesSQL and waitingLanesSQL list the IDs of the lanes that have rows in queue and in later. They skip through an
// index, one lookup per lane, so lanes that are no longer in use cost nothing.
const (
	queuedLanesSQL = `(WITH RECURSIVE b (id) AS ((SELECT lane FROM queue ORDER BY lane LIMIT 1)
		UNION ALL SELECT (SELECT lane FROM queue WHERE lane > b.id ORDER BY lane LIMIT 1) FROM b WHERE id IS NOT NULL) SELECT id FROM b WHERE id IS NOT NULL)`
	waitingLanesSQL = `(WITH RECURSIVE b (id) AS ((SELECT lane FROM later ORDER BY lane LIMIT 1)
		UNION ALL SELECT (SELECT lane FROM later WHERE lane > b.id ORDER BY lane LIMIT 1) FROM b WHERE id IS NOT NULL) SELECT id FROM b WHERE id IS NOT NULL)`
)

// ReadClock returns the ledger's current time. Unlike TimedLanes, it is not slowed by rows that vacuum cannot remove.
func (l *Ledger) ReadClock(ctx context.Context) (now time.Time, err error) {
	// The subquery reads no rows. It keeps a node from starting if its role may not read the queue.
	const read = `SELECT ` + sqlNow + ` WHERE NOT EXISTS (SELECT FROM queue, later, lane LIMIT 0)`
	if err := l.hot.QueryRow(ctx, read, l.clockArgument()).Scan(&now); err != nil {
		return time.Time{}, fmt.Errorf("read the clock: %w", err)
	}
	return now.UTC(), nil
}

// backlogCache caches the last backlog count, because counting scans the whole queue. For a large queue, the
// count is reused for backlogCacheFactor times as long as it took, up to maxBacklogAge.
type backlogCache struct {
	mu   sync.Mutex
	last []ledger.Backlog
	took time.Duration
	at   time.Time
	// After a count fails, failure is returned until retryAt.
	failure error
	retryAt time.Time
	// distant counts the deliveries that are due after horizon, such as a scheduled campaign. It is reused until
	// distantUntil, while the other deliveries are counted each time.
	distant               []backlogRow
	horizon, distantUntil time.Time
}

// backlogRow is the count of a lane's deliveries with one state and reason.
type backlogRow struct {
	Lane    int16
	State   notifier.State
	Reason  notifier.Reason
	Count   int
	Oldest  *time.Time
	Distant bool
}

const (
	backlogCacheFactor = 200
	maxBacklogAge      = time.Minute
	// backlogRetryFactor is the pause after a failed count, as a multiple of its duration.
	backlogRetryFactor = 3
	// Caching begins at a queue size of longQueue bytes, or with manyDue due deliveries. If a smaller queue is slow to
	// count, the cause is load, not size.
	longQueue = 4 << 20
	manyDue   = 30_000
	// A count of at least manyDistant distant deliveries is reused for distantRowAge per delivery, up to maxBacklogAge.
	manyDistant   = 2000
	distantRowAge = 5 * time.Millisecond
)

// Backlog counts unfinished deliveries and unresolved unknown outcomes. OldestDue is
// set only on the entry with each channel's oldest due delivery. Large counts are
// cached for up to two minutes, but OldestDue is current.
func (l *Ledger) Backlog(ctx context.Context) ([]ledger.Backlog, error) {
	l.backlog.mu.Lock()
	defer l.backlog.mu.Unlock()
	if time.Since(l.backlog.at) < min(backlogCacheFactor*l.backlog.took, maxBacklogAge) {
		return l.advanceOldestDue(ctx, l.backlog.last)
	}
	began := time.Now()
	if began.Before(l.backlog.retryAt) {
		return nil, l.backlog.failure
	}
	got, err := l.countBacklog(ctx)
	took := time.Since(began)
	if err != nil {
		l.backlog.failure = fmt.Errorf("count the backlog: %w", err)
		if isTimeout(err) { // the next count would probably also time out
			l.backlog.retryAt = time.Now().Add(backlogRetryFactor * took)
		}
		return nil, l.backlog.failure
	}
	var size int64
	if err := l.urgentReads.QueryRow(ctx, `SELECT pg_relation_size('queue')`).Scan(&size); err != nil {
		return nil, fmt.Errorf("read queue size: %w", err)
	}
	// Due deliveries can also be in the later table, as when a campaign has started.
	if size < longQueue && !slices.ContainsFunc(got, func(b ledger.Backlog) bool { return b.Reason == notifier.ReasonDue && b.Count >= manyDue }) {
		took = 0
	}
	l.backlog.last, l.backlog.took, l.backlog.at = got, took, time.Now()
	return got, nil
}

// advanceOldestDue returns a cached count with each OldestDue moved up to the first due delivery in its channel's
// lanes. Otherwise deliveries that have been sent would appear to wait ever longer.
func (l *Ledger) advanceOldestDue(ctx context.Context, cached []ledger.Backlog) ([]ledger.Backlog, error) {
	lanes, now, err := l.TimedLanes(ctx)
	if err != nil {
		return nil, err
	}
	first := make(map[notifier.Channel]time.Time)
	for lane, due := range lanes {
		if earliest, ok := first[lane.Channel]; !due.After(now) && (!ok || due.Before(earliest)) {
			first[lane.Channel] = due
		}
	}
	var current []ledger.Backlog
	for _, b := range cached {
		due, waiting := first[b.Channel]
		if !waiting && b.Reason == notifier.ReasonDue {
			continue
		}
		if !b.OldestDue.IsZero() && (!waiting || due.After(b.OldestDue)) {
			b.OldestDue = due
		}
		current = append(current, b)
	}
	return current, nil
}

// countLanes counts the unfinished deliveries of each lane. It reuses the count of distant deliveries if that is recent and they
// still occupy the same lanes, so a campaign that was just scheduled, cancelled or resumed shows at once.
func (l *Ledger) countLanes(ctx context.Context) ([]backlogRow, error) {
	const distantLanes = `SELECT id FROM ` + waitingLanesSQL + ` b WHERE (SELECT due FROM later WHERE lane = b.id ORDER BY lane DESC, due DESC LIMIT 1) > $1 ORDER BY id`
	count := `SELECT lane, CASE status WHEN 0 THEN 'pending' ELSE 'sending' END, CASE status WHEN 0 THEN 'due' ELSE '' END,
			count(*), CASE status WHEN 0 THEN min(due) END, false FROM queue GROUP BY lane, status
		UNION ALL SELECT b.id, 'pending', r.*, false FROM ` + waitingLanesSQL + ` b CROSS JOIN LATERAL (
			SELECT ` + waitReason + `, count(*), min(due) FILTER (WHERE due <= $1) FROM later WHERE lane = b.id AND due <= $2 GROUP BY 1) r
		UNION ALL SELECT lane, 'pending', reason, count(*), NULL, true FROM later WHERE $3 AND due > $2 GROUP BY 1, 3
		ORDER BY 1`
	c := &l.backlog
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, err
	}
	countedAt := c.horizon.Add(-maxBacklogAge)
	if now.Before(c.distantUntil) && !skew.IsAhead(countedAt, now) {
		rows, _ := l.urgentReads.Query(ctx, distantLanes, c.horizon) // CollectRows returns the error
		lanes, err := pgx.CollectRows(rows, pgx.RowTo[int16])
		if err != nil {
			return nil, err
		}
		counted := slices.CompactFunc(slices.Clone(c.distant), func(a, b backlogRow) bool { return a.Lane == b.Lane })
		if slices.EqualFunc(lanes, counted, func(id int16, r backlogRow) bool { return id == r.Lane }) {
			rows, _ := l.urgentReads.Query(ctx, count, now, c.horizon, false)
			return pgx.AppendRows(slices.Clone(c.distant), rows, pgx.RowToStructByPos[backlogRow])
		}
	}
	rows, _ := l.urgentReads.Query(ctx, count, now, now.Add(maxBacklogAge), true)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[backlogRow])
	c.distant, c.horizon, c.distantUntil = nil, now.Add(maxBacklogAge), time.Time{}
	total := 0
	for _, r := range all {
		if r.Distant {
			c.distant, total = append(c.distant, r), total+r.Count
		}
	}
	if total >= manyDistant {
		c.distantUntil = now.Add(min(time.Duration(total)*distantRowAge, maxBacklogAge))
	}
	return all, err
}

func (l *Ledger) countBacklog(ctx context.Context) ([]ledger.Backlog, error) {
	rows, err := l.countLanes(ctx)
	if err != nil {
		return nil, err
	}
	unknowns, err := l.countUnknownsByLane(ctx)
	if err != nil {
		return nil, err
	}
	rows = append(rows, unknowns...)
	type key struct {
		channel notifier.Channel
		state   notifier.State
		reason  notifier.Reason
	}
	sums := make(map[key]ledger.Backlog)
	oldest := make(map[notifier.Channel]key)
	for _, r := range rows {
		lane, err := l.lookups.laneFor(ctx, l.urgentReads, r.Lane)
		if err != nil {
			return nil, err
		}
		k := key{lane.Channel, r.State, r.Reason}
		b := sums[k]
		b.Channel, b.State, b.Reason, b.Count = k.channel, k.state, k.reason, b.Count+r.Count
		if r.Oldest != nil && (b.OldestDue.IsZero() || r.Oldest.Before(b.OldestDue)) {
			b.OldestDue = r.Oldest.UTC()
		}
		sums[k] = b
		if first, ok := oldest[k.channel]; !b.OldestDue.IsZero() && (!ok || b.OldestDue.Before(sums[first].OldestDue)) {
			oldest[k.channel] = k
		}
	}
	for k, b := range sums {
		if oldest[k.channel] != k {
			b.OldestDue = time.Time{}
			sums[k] = b
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b ledger.Backlog) int {
		return cmp.Or(cmp.Compare(a.Channel, b.Channel), cmp.Compare(a.State, b.State), cmp.Compare(a.Reason, b.Reason))
	}), nil
}

// Spent calls yield for each cap unit spent since the given time by an attempt that
// may have arrived or is in flight. The spend time is the attempt's start, or else the
// lease's. It stops at the first error from yield and returns it.
func (l *Ledger) Spent(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error {
	return l.readSpent(ctx, since, true, yield)
}

// SpentWithoutLeases is like Spent, but omits send_first deliveries whose lease is still valid. It is meant for the
// delivery engine.
func (l *Ledger) SpentWithoutLeases(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error {
	return l.readSpent(ctx, since, false, yield)
}

func (l *Ledger) readSpent(ctx context.Context, since time.Time, withLeases bool, yield func(ledger.Spent) error) error {
	const spent = `SELECT s.nid, s.ordinal, s.unit, s.at, l.channel, d.caps, d.redrive_of, d.send_at, coalesce(t.body, '') FROM (
			SELECT nid, ordinal, unit, spent_at AS at FROM outcome WHERE spent_at >= $2
			UNION ALL SELECT nid, ordinal, unit, spent_at FROM attempt_end WHERE spent_at >= $2
			UNION ALL SELECT nid, ordinal, maybe + 1, leased_at FROM queue WHERE capped AND leased_at >= $2
				AND (status = 2 OR status = 1 AND send_order <> 'claim_first' AND ($3 OR lease_until <= ` + sqlNow + `))
		) s CROSS JOIN LATERAL (SELECT lane, terms, caps, redrive_of, send_at FROM delivery WHERE nid = s.nid AND ordinal = s.ordinal OFFSET 0) d
		JOIN lane l ON l.id = d.lane LEFT JOIN terms t ON t.id = d.terms`
	var (
		nid        [16]byte
		id         notifier.DeliveryID
		unit       int
		at, sendAt time.Time
		body       string
		terms      = corrupt.TermsCache{}
		channel    notifier.Channel
		caps       string
		of         *uint16
	)
	// Rebuilding caps can read a whole day, and runs only as fast as yield returns. A batch's transaction ends as soon as
	// the server has sent the last row. An explicit one would be idle until yield has caught up, and would time out.
	statements := new(pgx.Batch)
	statements.Queue(`SELECT set_config('statement_timeout', '0', true)`)
	// For a day with few capped sends, the planner has no correlation for spent_at, and would ignore its BRIN index.
	statements.Queue(`SELECT set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)`)
	statements.Queue(spent, l.clockArgument(), since, withLeases).Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&nid, &id.Ordinal, &unit, &at, &channel, &caps, &of, &sendAt, &body}, func() error {
			id.Notification = nid
			d := notifier.Delivery{ID: id, Lane: notifier.Lane{Channel: channel}, RedriveOf: originalDeliveryID(id, of), SendAt: sendAt.UTC(), Terms: terms.Decode(body)}
			return ledger.EachSpent(&d, caps, unit, at.UTC(), yield)
		})
		return err
	})
	if err := l.urgentReads.SendBatch(ctx, statements).Close(); err != nil {
		return fmt.Errorf("read frequency cap usage: %w", err)
	}
	return nil
}

// eachLeasedUnit calls yield for each cap that the current attempt of a leased delivery counts against.
func eachLeasedUnit(ctx context.Context, tx pgx.Tx, h *lockedRow, now time.Time, yield func(ledger.Spent) error) error {
	const find = `SELECT l.channel, d.caps, d.redrive_of, coalesce(t.body, '')
		FROM delivery d JOIN lane l ON l.id = d.lane LEFT JOIN terms t ON t.id = d.terms
		WHERE d.nid = $1 AND d.nid BETWEEN $day AND d.ordinal = $2`
	var (
		caps, terms string
		of          *uint16
	)
	d := notifier.Delivery{ID: h.id}
	row := tx.QueryRow(ctx, withDayBounds(find, idDay(h.id.Notification)), [16]byte(h.id.Notification), h.id.Ordinal)
	if err := row.Scan(&d.Lane.Channel, &caps, &of, &terms); err != nil {
		return fmt.Errorf("read the frequency caps of %v: %w", h.id, err)
	}
	d.RedriveOf = originalDeliveryID(h.id, of)
	d.Terms = corrupt.TermsCache{}.Decode(terms)
	return ledger.EachSpent(&d, caps, h.Maybe+1, now, yield)
}
