package postgres

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/skew"
)

// Lanes returns each lane that has pending deliveries, with its earliest due time. If a lane has only leased deliveries
// that were accepted recently, the time is one second after the first lease expires, and never in the past.
func (l *Ledger) Lanes(ctx context.Context) (map[notifier.Lane]time.Time, error) {
	lanes, _, err := l.TimedLanes(ctx)
	return lanes, err
}

// TimedLanes is like Lanes but also returns the ledger's current time.
func (l *Ledger) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	heads, now, err := l.pollFromFloors(ctx)
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("list account queues: %w", err)
	}
	lanes := make(map[notifier.Lane]time.Time)
	for _, h := range heads {
		if h.due != nil {
			flow.KeepEarliest(lanes, h.lane, h.due.UTC())
		}
	}
	return lanes, now.UTC(), nil
}

// pollFromFloors polls the lanes, and updates their floors.
func (l *Ledger) pollFromFloors(ctx context.Context) (heads []laneHead, now time.Time, err error) {
	old, began := l.currentFloors(), time.Now()
	if began.Sub(old.fullAt) < fullPollEvery {
		if heads, now, err = l.readLaneHeads(ctx, old, false); err != nil {
			return nil, now, err
		}
		if !skew.IsAhead(old.at, now) {
			l.floors.CompareAndSwap(old, old.raise(heads, now, began, false)) // a concurrent full poll takes precedence
			return heads, now, nil
		}
		// The clock was set back, so new rows can be below the floors.
	}
	if heads, now, err = l.readLaneHeads(ctx, old, true); err != nil {
		if isTimeout(err) && len(old.byLane) > 0 { // the next polls may still succeed from the floors
			postponed := *old
			postponed.fullAt = time.Now()
			l.floors.CompareAndSwap(old, &postponed)
		}
		return nil, now, err
	}
	l.floors.Store(old.raise(heads, now, began, true))
	return heads, now, nil
}

// laneHead describes the first rows of a lane or sub-lane.
type laneHead struct {
	id   int16
	lane notifier.Lane
	// due is nil if the lane is idle.
	due *time.Time
	// first has the first pending row of each table. Its IDs are zero where there is none.
	first position
}

// pollSQL reads the heads of the given lanes from their positions. It finds other lanes that have rows by skipping through
// the indexes, between each given lane and the next one in $6. Without lanes, it returns one row with only the time.
//
// A pending row of queue is due even if the clock was set back after its acceptance. For IS TRUE, see leaseSQL.
const pollSQL = `WITH RECURSIVE t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	b AS (SELECT ` + positionsSQL + `, unnest($6::int[]) AS next
		UNION ALL SELECT least((SELECT lane FROM queue WHERE lane > b.lane AND lane < b.next ORDER BY lane LIMIT 1),
				(SELECT lane FROM later WHERE lane > b.lane AND lane < b.next ORDER BY lane LIMIT 1)),
			` + zeroIDSQL + `, '-infinity'::timestamptz, ` + zeroIDSQL + `, next FROM b WHERE lane + 1 < next)
	SELECT t.now, coalesce(w.id, 0), coalesce(w.channel, ''), coalesce(w.account, ''), coalesce(w.priority, ''), w.due,
		coalesce(w.queued, ` + zeroIDSQL + `), coalesce(w.waits_until, t.now), coalesce(w.waiting, ` + zeroIDSQL + `)
	FROM t LEFT JOIN LATERAL (SELECT l.id, l.channel, l.account, l.priority, h.nid AS queued, r.due AS waits_until, r.nid AS waiting,
			coalesce(least(h.due, r.due), CASE WHEN o.until IS NOT NULL THEN greatest(o.until, t.now) + interval '1 second' END) AS due
		FROM b CROSS JOIN LATERAL (SELECT * FROM lane WHERE id = b.lane OFFSET 0) l
		LEFT JOIN LATERAL (SELECT least(due, t.now) AS due, nid FROM queue q
			WHERE q.lane = l.id AND q.nid >= b.queued AND q.status = 0 AND q.expires_at > t.now ORDER BY q.lane, q.nid, q.ordinal LIMIT 1) h ON true
		LEFT JOIN LATERAL (SELECT due, nid FROM later
			WHERE later.lane = l.id AND (later.due, uuid_send(later.nid)) >= (b.due, uuid_send(b.waiting)) AND (later.expires_at > t.now) IS TRUE
			ORDER BY later.due, uuid_send(later.nid) LIMIT 1) r ON true
		LEFT JOIN LATERAL (SELECT min(lease_until) AS until FROM queue q
			WHERE h.due IS NULL AND r.due IS NULL AND q.lane = l.id AND q.nid >= b.queued AND q.status IN (1, 2)) o ON true) w ON true`

// readLaneHeads runs pollSQL. If full is true, it starts from the beginning of each lane instead of its floor.
func (l *Ledger) readLaneHeads(ctx context.Context, from *floors, full bool) (heads []laneHead, now time.Time, err error) {
	var starts positionColumns
	var next []int32
	starts.add(0, position{}) // precedes every lane
	for _, id := range slices.Sorted(maps.Keys(from.byLane)) {
		start := from.byLane[id].position
		if full {
			start = position{}
		}
		starts.add(id, start)
		next = append(next, int32(id))
	}
	next = append(next, math.MaxInt16+1)
	rows, _ := l.hot.Query(ctx, pollSQL, starts.args(l.clockArgument(), next)...) // ForEachRow returns the error
	var h laneHead
	_, err = pgx.ForEachRow(rows, []any{&now, &h.id, &h.lane.Channel, &h.lane.Account, &h.lane.Priority, &h.due,
		(*[16]byte)(&h.first.queued), &h.first.waiting.due, (*[16]byte)(&h.first.waiting.id)}, func() error {
		if h.id != 0 {
			heads = append(heads, h)
		}
		return nil
	})
	return heads, now, err
}
