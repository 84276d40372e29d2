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
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/ledger"
)

// waitReason is the SQL for why a row of the later table is waiting at time $1. A delivery that was only waiting for a
// certain time counts as due once that time has passed.
const waitReason = `CASE WHEN due <= $1 AND ` + ledger.ClockReasonsSQL + ` THEN 'due' ELSE reason END`

// Lanes returns each lane that has unfinished deliveries, with its earliest due time. If all of a lane's deliveries are
// leased, the time is one second after the first lease expires, and never in the past.
func (l *Ledger) Lanes(ctx context.Context) (map[notifier.Lane]time.Time, error) {
	lanes, _, err := l.TimedLanes(ctx)
	return lanes, err
}

// TimedLanes is like Lanes but also returns the ledger's current time.
func (l *Ledger) TimedLanes(ctx context.Context) (lanes map[notifier.Lane]time.Time, now time.Time, err error) {
	// Without lanes, the query returns one row with a null due time, so that the caller still gets the current time.
	const list = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now)
		SELECT t.now, coalesce(w.channel, ''), coalesce(w.account, ''), coalesce(w.priority, ''), w.due
		FROM t LEFT JOIN LATERAL (SELECT l.channel, l.account, l.priority,
				coalesce(least(h.due, r.due), greatest(o.until, t.now) + interval '1 second') AS due
			FROM lane l
			LEFT JOIN LATERAL (SELECT due FROM q WHERE q.lane = l.id AND q.status = 0 AND q.expires_at > t.now ORDER BY q.lane, q.nid, q.ch LIMIT 1) h ON true
			LEFT JOIN LATERAL (SELECT due FROM later WHERE later.lane = l.id AND later.expires_at > t.now ORDER BY later.due LIMIT 1) r ON true
			LEFT JOIN LATERAL (SELECT min(lease_until) AS until FROM q WHERE h.due IS NULL AND r.due IS NULL AND q.lane = l.id AND q.status IN (1, 2)) o ON true
			WHERE coalesce(h.due, r.due, o.until) IS NOT NULL) w ON true`
	rows, err := l.hot.Query(ctx, list, l.clockArgument())
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("list account queues: %w", err)
	}
	lanes = make(map[notifier.Lane]time.Time)
	var lane notifier.Lane
	var due *time.Time
	_, err = pgx.ForEachRow(rows, []any{&now, &lane.Channel, &lane.Account, &lane.Priority, &due}, func() error {
		if due != nil {
			flow.KeepEarliest(lanes, lane, due.UTC())
		}
		return nil
	})
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("list account queues: %w", err)
	}
	return lanes, now.UTC(), nil
}

// backlogCache caches the last backlog count, because counting scans the whole queue. For a large queue, the
// count is reused for backlogCacheFactor times as long as it took, up to maxBacklogAge.
type backlogCache struct {
	mu   sync.Mutex
	last []notifier.Backlog
	took time.Duration
	at   time.Time
}

const (
	backlogCacheFactor = 200
	maxBacklogAge      = time.Minute
	// longQueue is the queue size in bytes at which caching begins. If a smaller queue is slow to count, the cause is
	// load, not size.
	longQueue = 4 << 20
)

// Backlog counts unfinished deliveries and unresolved unknown outcomes. OldestDue is
// set only on the entry with each channel's oldest due delivery. Counts of a large
// queue can be up to a minute old.
func (l *Ledger) Backlog(ctx context.Context) ([]notifier.Backlog, error) {
	l.backlog.mu.Lock()
	defer l.backlog.mu.Unlock()
	if time.Since(l.backlog.at) < min(backlogCacheFactor*l.backlog.took, maxBacklogAge) {
		return l.backlog.last, nil
	}
	began := time.Now()
	got, err := l.countBacklog(ctx)
	took := time.Since(began)
	if err != nil {
		// Delay the next count too, because it would probably also time out.
		l.backlog.took, l.backlog.at = took, time.Now()
		return nil, fmt.Errorf("count the backlog: %w", err)
	}
	var size int64
	if err := l.reads.QueryRow(ctx, `SELECT pg_relation_size('q')`).Scan(&size); err != nil {
		return nil, fmt.Errorf("read queue size: %w", err)
	}
	if size < longQueue {
		took = 0
	}
	l.backlog.last, l.backlog.took, l.backlog.at = got, took, time.Now()
	return got, nil
}

func (l *Ledger) countBacklog(ctx context.Context) ([]notifier.Backlog, error) {
	const count = `SELECT lane, state, reason, n, oldest FROM (
		SELECT lane, CASE status WHEN 0 THEN 'pending' ELSE 'sending' END AS state, CASE status WHEN 0 THEN 'due' ELSE '' END AS reason,
			n, CASE status WHEN 0 THEN first END AS oldest FROM (SELECT lane, status, count(*) AS n, min(due) AS first FROM q GROUP BY 1, 2) g
		UNION ALL SELECT lane, 'pending', ` + waitReason + `, count(*), min(due) FILTER (WHERE due <= $1) FROM later GROUP BY 1, 3
		UNION ALL SELECT o.lane, 'unknown', o.reason, count(*), NULL FROM outcome o WHERE o.state = 'unknown' AND NOT EXISTS (
			SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ch = o.ch AND ` + ledger.HandledSQL + `) GROUP BY 1, 3) x`
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, err
	}
	lanes, err := l.readAllLanes(ctx, l.reads)
	if err != nil {
		return nil, err
	}
	rows, err := l.reads.Query(ctx, count, now)
	if err != nil {
		return nil, err
	}
	type key struct {
		channel notifier.Channel
		state   notifier.State
		reason  notifier.Reason
	}
	sums := make(map[key]notifier.Backlog)
	oldest := make(map[notifier.Channel]key)
	var (
		id  int16
		k   key
		n   int
		due *time.Time
	)
	_, err = pgx.ForEachRow(rows, []any{&id, &k.state, &k.reason, &n, &due}, func() error {
		k.channel = lanes[id].Channel
		b := sums[k]
		b.Channel, b.State, b.Reason, b.Count = k.channel, k.state, k.reason, b.Count+n
		if due != nil && (b.OldestDue.IsZero() || due.Before(b.OldestDue)) {
			b.OldestDue = due.UTC()
		}
		sums[k] = b
		if first, ok := oldest[k.channel]; !b.OldestDue.IsZero() && (!ok || b.OldestDue.Before(sums[first].OldestDue)) {
			oldest[k.channel] = k
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for k, b := range sums {
		if oldest[k.channel] != k {
			b.OldestDue = time.Time{}
			sums[k] = b
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b notifier.Backlog) int {
		return cmp.Or(cmp.Compare(a.Channel, b.Channel), cmp.Compare(a.State, b.State), cmp.Compare(a.Reason, b.Reason))
	}), nil
}

// Unknowns counts unresolved unknown outcomes by type.
func (l *Ledger) Unknowns(ctx context.Context) ([]notifier.Unknowns, error) {
	const unknown = `SELECT p.type, count(*), min(o.finished_at) FROM outcome o JOIN notification n ON n.nid = o.nid JOIN policy p ON p.id = n.policy
		WHERE o.state = 'unknown' AND NOT EXISTS (SELECT 1 FROM evidence e
			WHERE e.nid = o.nid AND e.ch = o.ch AND ` + ledger.HandledSQL + `)
		GROUP BY 1 ORDER BY 1`
	rows, err := l.reads.Query(ctx, unknown)
	if err != nil {
		return nil, fmt.Errorf("count the unknown outcomes: %w", err)
	}
	var out []notifier.Unknowns
	var u notifier.Unknowns
	_, err = pgx.ForEachRow(rows, []any{&u.Type, &u.Count, &u.Oldest}, func() error {
		u.Oldest = u.Oldest.UTC()
		out = append(out, u)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count the unknown outcomes: %w", err)
	}
	return out, nil
}

// Spent calls yield for each cap unit spent since the given time by an attempt that
// may have arrived or is in flight. The spend time is the attempt's start, or else the
// lease's. It stops at the first error from yield and returns it.
func (l *Ledger) Spent(ctx context.Context, since time.Time, yield func(notifier.Spent) error) error {
	const spent = `WITH fallback AS MATERIALIZED (SELECT id, ` + hopSQL + ` AS hop FROM terms t WHERE body LIKE '%"fallback":true%')
		SELECT s.nid, s.ch, s.unit, s.at, l.channel, d.caps, d.redrive_of, coalesce(f.hop, 0) FROM (
			SELECT nid, ch, unit, spent_at AS at FROM outcome WHERE spent_at >= $1
			UNION ALL SELECT nid, ch, unit, spent_at FROM attempt_end WHERE spent_at >= $1
			UNION ALL SELECT nid, ch, maybe + 1, leased_at FROM q WHERE capped AND leased_at >= $1
				AND (status = 2 OR status = 1 AND ord <> 'claim_first')
		) s JOIN delivery d ON d.nid = s.nid AND d.ch = s.ch JOIN lane l ON l.id = d.lane LEFT JOIN fallback f ON f.id = d.terms`
	var (
		nid     [16]byte
		id      notifier.DeliveryID
		unit    int
		hop     int
		at      time.Time
		channel notifier.Channel
		caps    string
		of      *uint16
	)
	// Rebuilding caps can read a whole day, and runs only as fast as yield returns.
	err := l.withoutTimeout(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, spent, since)
		if err != nil {
			return err
		}
		_, err = pgx.ForEachRow(rows, []any{&nid, &id.Ordinal, &unit, &at, &channel, &caps, &of, &hop}, func() error {
			id.Notification = nid
			d := notifier.Delivery{ID: id, Lane: notifier.Lane{Channel: channel}, RedriveOf: originalDeliveryID(id, of)}
			d.Terms.Fallback, d.Terms.Hop = hop > 0, hop
			return ledger.EachSpent(&d, caps, unit, at.UTC(), yield)
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("read frequency cap usage: %w", err)
	}
	return nil
}
