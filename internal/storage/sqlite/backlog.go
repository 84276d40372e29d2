package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// waitReason is SQL for the reason why a queued delivery is waiting at the time ?. A delivery that was waiting only for
// a point in time has the reason "due" once that time has passed.
const waitReason = `CASE WHEN timed AND due <= ? THEN 'due' ELSE reason END`

// pendingLanesSQL selects the lanes that have pending deliveries, as l. It skips through queue_due, one lookup per
// lane, so lanes that are no longer in use cost nothing.
const pendingLanesSQL = `(WITH RECURSIVE b (id) AS (SELECT 0 UNION ALL SELECT (SELECT lane FROM queue INDEXED BY queue_due
	WHERE state = 'pending' AND lane > b.id ORDER BY lane LIMIT 1) FROM b WHERE id IS NOT NULL) SELECT id FROM b) b CROSS JOIN lane l ON l.id = b.id`

// Lanes returns each lane that has unfinished deliveries, with its earliest due time. If all of a lane's deliveries are
// leased, the time is one second after the first lease expires, and never in the past.
func (l *Ledger) Lanes(ctx context.Context) (map[notifier.Lane]time.Time, error) {
	const (
		waiting = `SELECT * FROM (SELECT l.channel, l.account, l.priority, (SELECT q.due FROM queue q
				WHERE q.state = 'pending' AND q.lane = l.id AND q.expires_at > ? ORDER BY q.due LIMIT 1) AS due FROM ` + pendingLanesSQL + `)
			WHERE due IS NOT NULL`
		open = `SELECT l.channel, l.account, l.priority, max(min(q.lease_until), ?) + 1000000
			FROM queue q INDEXED BY queue_open CROSS JOIN lane l ON l.id = q.lane WHERE ` + isOpen + ` GROUP BY l.id`
	)
	out, listed := make(map[notifier.Lane]time.Time), make(map[notifier.Lane]bool)
	add := func(scan func(...any) error) error {
		var lane notifier.Lane
		var due int64
		if err := scan(&lane.Channel, &lane.Account, &lane.Priority, &due); err != nil {
			return err
		}
		if !listed[lane] {
			listed[lane] = true
			flow.KeepEarliest(out, lane, fromMicros(due))
		}
		return nil
	}
	now := toMicros(l.now())
	for _, text := range []string{waiting, open} {
		if err := queryEachRow(ctx, preparedReads{l}, text, add, now); err != nil {
			return nil, fmt.Errorf("list account queues: %w", err)
		}
	}
	return out, nil
}

// Backlog counts unfinished deliveries and unresolved unknown outcomes. OldestDue is
// set only on the entry with each lane's oldest due delivery.
func (l *Ledger) Backlog(ctx context.Context) ([]ledger.Backlog, error) {
	const (
		lanes   = `SELECT l.id, l.channel FROM json_each(?) s CROSS JOIN lane l ON l.id = s.value`
		overdue = `SELECT lane, reason, count(*) FROM queue INDEXED BY queue_timed
			WHERE timed AND due <= ? GROUP BY lane, reason`
		oldest = `SELECT l.id, q.due, ` + waitReason + ` FROM ` + pendingLanesSQL + ` CROSS JOIN queue q ON (q.nid, q.ordinal) = (
				SELECT f.nid, f.ordinal FROM queue f WHERE f.state = 'pending' AND f.lane = l.id ORDER BY f.due LIMIT 1)
			WHERE q.due <= ?`
		unknown = `SELECT l.id, o.reason, count(*) FROM outcome o INDEXED BY outcome_unknown
			CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane
			WHERE o.state = 'unknown' AND NOT EXISTS (SELECT 1 FROM evidence e
				WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND ` + ledger.HandledSQL + `)
			GROUP BY 1, 2`
	)
	counts, err := l.queued.currentCounts(ctx)
	if err != nil {
		return nil, fmt.Errorf("count the backlog: %w", err)
	}
	now := toMicros(l.now())
	b := backlog{channels: make(map[int64]notifier.Channel), due: make(map[queueGroup]int64)}
	for _, step := range []struct {
		text string
		each func(scan func(...any) error) error
		args []any
	}{
		{overdue, func(scan func(...any) error) error { return b.reclassifyOverdue(scan, counts) }, []any{now}},
		{unknown, func(scan func(...any) error) error { return b.scanUnknown(scan, counts) }, nil},
		{oldest, b.scanOldest, []any{now, now}},
	} {
		if err := queryEachRow(ctx, l.reads, step.text, step.each, step.args...); err != nil {
			return nil, fmt.Errorf("count the backlog: %w", err)
		}
	}
	ids := []byte("[0")
	for k := range counts {
		ids = strconv.AppendInt(append(ids, ','), k.lane, 10)
	}
	if err := queryEachRow(ctx, l.reads, lanes, b.scanLane, string(ids)+"]"); err != nil {
		return nil, fmt.Errorf("count the backlog: %w", err)
	}
	return b.sumByChannel(counts), nil
}

// backlog aggregates per-lane counts by channel.
type backlog struct {
	channels map[int64]notifier.Channel
	due      map[queueGroup]int64
}

func (b *backlog) scanLane(scan func(...any) error) error {
	var id int64
	var c notifier.Channel
	err := scan(&id, &c)
	b.channels[id] = c
	return err
}

// reclassifyOverdue reads a count of deliveries whose wait has ended, and moves it to the reason "due" in counts. It moves no
// more than counts holds, because counts is slightly older than the query.
func (b *backlog) reclassifyOverdue(scan func(...any) error, counts map[queueGroup]int64) error {
	k, n := queueGroup{state: notifier.StatePending}, int64(0)
	if err := scan(&k.lane, &k.reason, &n); err != nil {
		return err
	}
	n = min(n, counts[k])
	counts[k] -= n
	k.reason = notifier.ReasonDue
	counts[k] += n
	return nil
}

func (b *backlog) scanUnknown(scan func(...any) error, counts map[queueGroup]int64) error {
	k, n := queueGroup{state: notifier.StateUnknown}, int64(0)
	err := scan(&k.lane, &k.reason, &n)
	counts[k] += n
	return err
}

func (b *backlog) scanOldest(scan func(...any) error) error {
	k, due := queueGroup{state: notifier.StatePending}, int64(0)
	err := scan(&k.lane, &due, &k.reason)
	b.due[k] = due
	return err
}

func (b *backlog) sumByChannel(counts map[queueGroup]int64) []ledger.Backlog {
	type key struct {
		channel notifier.Channel
		state   notifier.State
		reason  notifier.Reason
	}
	sums := make(map[key]ledger.Backlog)
	for k, n := range counts {
		if n <= 0 {
			continue
		}
		x := key{b.channels[k.lane], k.state, k.reason}
		s := sums[x]
		s.Channel, s.State, s.Reason, s.Count = x.channel, x.state, x.reason, s.Count+int(n)
		if due, ok := b.due[k]; ok && (s.OldestDue.IsZero() || fromMicros(due).Before(s.OldestDue)) {
			s.OldestDue = fromMicros(due)
		}
		sums[x] = s
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b ledger.Backlog) int {
		return cmp.Or(cmp.Compare(a.Channel, b.Channel), cmp.Compare(a.State, b.State), cmp.Compare(a.Reason, b.Reason))
	})
}

// Unknowns counts unresolved unknown outcomes by type.
func (l *Ledger) Unknowns(ctx context.Context) ([]ledger.Unknowns, error) {
	const unknown = `SELECT n.type, count(*), min(o.finished_at) FROM outcome o INDEXED BY outcome_unknown
		CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + `
		WHERE o.state = 'unknown' AND NOT EXISTS (SELECT 1 FROM evidence e
			WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND ` + ledger.HandledSQL + `)
		GROUP BY 1 ORDER BY 1`
	return queryAll(ctx, l.reads, "count the unknown outcomes", unknown, func(u *ledger.Unknowns, scan func(...any) error) error {
		var oldest int64
		err := scan(&u.Type, &u.Count, &oldest)
		u.Oldest = fromMicros(oldest)
		return err
	})
}
