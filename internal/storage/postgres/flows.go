package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// flowCache holds this node's view of the sub-lanes (see package flow). A stale entry only makes leasing less fair.
type flowCache struct {
	mu       sync.Mutex
	assigned map[flow.Key]assignment
	full     map[notifier.Lane]fullLane
	turns    map[notifier.Lane]dueLanes
	prunedAt time.Time
}

type assignment struct {
	lane notifier.Lane
	at   time.Time
}

// fullLane records that a lane had no sub-lane to assign, so that further flows need no query.
type fullLane struct {
	at time.Time
	// owners names the flows that have a sub-lane, which they can still renew.
	owners []string
	// shared is true if the other flows share the sub-lanes. Otherwise they use the base lane.
	shared bool
}

func (f *fullLane) laneFor(k flow.Key) notifier.Lane {
	if f.shared {
		return k.Shared()
	}
	return k.Lane
}

// maxLanes is the number of stored lanes at which no more sub-lanes are created. It keeps the remaining IDs, up to
// 32,767, for base lanes.
const maxLanes = 30_000

// dueLanes caches which sub-lanes had due deliveries, and when they were checked.
type dueLanes struct {
	turns flow.Turns
	at    time.Time
	// nextFull is when the search next starts at the floors instead of the watermarks, to find rows that were committed late.
	nextFull time.Time
	fullCost scanCost
}

// turnsTime is how long a cached list of due sub-lanes is reused, provided that it yields full batches.
const turnsTime = 100 * time.Millisecond

func newFlowCache() flowCache {
	return flowCache{assigned: map[flow.Key]assignment{}, full: map[notifier.Lane]fullLane{}, turns: map[notifier.Lane]dueLanes{}}
}

func (c *flowCache) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.assigned)
	clear(c.full)
	clear(c.turns)
}

// sublaneForFlow returns the lane in which a flow's deliveries wait. It returns the base lane if the database role lacks
// privileges, or if lane IDs are running out.
func (l *Ledger) sublaneForFlow(ctx context.Context, k flow.Key) (notifier.Lane, error) {
	c, now := &l.flows, time.Now()
	c.mu.Lock()
	a, ok := c.assigned[k]
	if ok && now.Sub(a.at) < flow.CacheTime {
		c.mu.Unlock()
		return a.lane, nil
	}
	full := c.full[k.Lane]
	c.mu.Unlock()
	if now.Sub(full.at) < flow.FullTime && !slices.Contains(full.owners, sanitizeText(k.Name())) {
		return full.laneFor(k), nil
	}
	lane, full, err := l.assignSublane(ctx, k)
	a = assignment{lane: lane, at: now}
	if err != nil && sqlState(err) != permissionDenied {
		return a.lane, fmt.Errorf("assign a queue: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if a.lane == (notifier.Lane{}) {
		a.lane, full.at = full.laneFor(k), now
		c.full[k.Lane] = full
	}
	if now.Sub(c.prunedAt) > flow.IdleTime {
		maps.DeleteFunc(c.assigned, func(_ flow.Key, a assignment) bool { return now.Sub(a.at) > flow.CacheTime })
		c.prunedAt = now
	}
	c.assigned[k] = a
	return a.lane, nil
}

// assignSublane renews the flow's assignment, or gives it an idle or new sub-lane. If there is none, it returns the
// zero lane and a description of the full lane.
func (l *Ledger) assignSublane(ctx context.Context, k flow.Key) (notifier.Lane, fullLane, error) {
	const assign = `WITH sub AS MATERIALIZED (SELECT l.id, l.priority, f.name, f.seen FROM lane l LEFT JOIN flow f ON f.lane = l.id
			WHERE l.channel = $1 AND l.account = $2 AND starts_with(l.priority, $3 || '/')),
		pick AS (SELECT id FROM sub WHERE name = $4 OR coalesce(seen < clock_timestamp() - $5::interval, true)
			AND (SELECT lane FROM queue q WHERE q.lane = sub.id ORDER BY lane, nid LIMIT 1) IS NULL
			AND (SELECT lane FROM later WHERE later.lane = sub.id ORDER BY lane, due LIMIT 1) IS NULL
			ORDER BY name IS NOT DISTINCT FROM $4 DESC, id LIMIT 1),
		taken AS (INSERT INTO flow SELECT id, $4, clock_timestamp() FROM pick ON CONFLICT (lane) DO UPDATE SET name = excluded.name, seen = excluded.seen
			WHERE flow.name = excluded.name OR flow.seen < excluded.seen - $5::interval RETURNING lane)
		SELECT coalesce((SELECT priority FROM sub JOIN taken ON taken.lane = sub.id), ''), array_agg(coalesce(name, '')),
			CASE WHEN EXISTS (SELECT FROM taken) OR count(*) >= $6 THEN 0 ELSE (SELECT count(*) FROM lane) END FROM sub`
	for range 4 { // other nodes may take a new sub-lane first
		lane, owners, stored := k.Lane, []string(nil), 0
		err := l.hot.QueryRow(ctx, assign, lane.Channel, lane.Account, lane.Priority, sanitizeText(k.Name()), flow.IdleTime, flow.MaxSublanes).
			Scan(&lane.Priority, &owners, &stored)
		switch shared := len(owners) >= flow.MaxSublanes; {
		case err != nil:
			return notifier.Lane{}, fullLane{}, err
		case lane.Priority != "":
			return lane, fullLane{}, nil
		case shared || stored >= maxLanes:
			return notifier.Lane{}, fullLane{owners: owners, shared: shared}, nil
		}
		if _, err := l.lookups.laneID(ctx, l.hot, k.Sublane(len(owners)+1)); err != nil {
			return notifier.Lane{}, fullLane{}, err
		}
	}
	return k.Sublane(1), fullLane{}, nil
}

// leaseFairly leases from a lane and its sub-lanes in turns. It returns fewer than limit
// deliveries only after a fresh search for due sub-lanes, or with an error.
func (l *Ledger) leaseFairly(ctx context.Context, lane notifier.Lane, limit int, owner ledger.Owner) (all []leasedRow, err error) {
	c := &l.flows
	c.mu.Lock()
	due := c.turns[lane]
	c.mu.Unlock()
	lease := func() {
		due.turns, err = due.turns.Lease(limit-len(all), func(round []flow.Share) (int, error) {
			got, err := l.leaseRound(ctx, lane, round, owner)
			all = append(all, got...)
			return len(got), err
		})
	}
	if time.Since(due.at) < turnsTime {
		lease()
	}
	if err == nil && len(all) < limit {
		if err = l.findDueLanes(ctx, lane, &due); err == nil {
			lease()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turns[lane] = due
	return all, err
}

// findDueLanes updates due with the sub-lanes that may have due deliveries. Those already in the list are kept without
// checking their rows.
func (l *Ledger) findDueLanes(ctx context.Context, lane notifier.Lane, due *dueLanes) error {
	// The positions do not apply if the clock was set back to before $10.
	const find = `SELECT l.id FROM lane l LEFT JOIN (SELECT ` + positionsSQL + ` WHERE $10 <= ` + sqlNow + `) w ON w.lane = l.id
		LEFT JOIN LATERAL (SELECT due FROM later WHERE later.lane = l.id
			AND (later.due, uuid_send(later.nid)) >= (coalesce(w.due, '-infinity'), uuid_send(coalesce(w.waiting, ` + zeroIDSQL + `)))
			ORDER BY later.lane, later.due, uuid_send(later.nid) LIMIT 1) r ON true
		WHERE l.channel = $6 AND l.account = $7 AND split_part(l.priority, '/', 1) = $8 AND (l.id = ANY ($9::bigint[]) OR r.due <= ` + sqlNow + `
			OR (SELECT true FROM queue q WHERE q.lane = l.id AND q.nid >= coalesce(w.queued, ` + zeroIDSQL + `) AND q.status = 0
				ORDER BY q.lane, q.nid, q.ordinal LIMIT 1)) ORDER BY l.id`
	began, polled := time.Now(), l.currentFloors()
	var starts positionColumns
	for id, start := range l.watermarks.list(lane) {
		if !began.Before(due.nextFull) {
			start = polled.byLane[id].position
		}
		starts.add(id, start)
	}
	args := starts.args(l.clockArgument(), lane.Channel, lane.Account, lane.Priority, []int64(due.turns), polled.at.Add(-lateCommit))
	rows, _ := l.hot.Query(ctx, find, args...) // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil {
		return fmt.Errorf("find due queues: %w", err)
	}
	due.turns = due.turns.With(ids)
	due.at = time.Now()
	if !began.Before(due.nextFull) {
		due.fullCost.record(time.Since(began))
		due.nextFull = began.Add(max(nearEvery, due.fullCost.interval()))
	}
	return nil
}
