package postgres

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// laneCache caches the lanes of deliveries that this process has leased. The queue's primary key
// starts with the lane, but a LeaseID does not include it. Entries can be evicted at any time, because a
// miss is looked up.
type laneCache struct {
	mu sync.Mutex
	of map[notifier.DeliveryID]int16
}

// laneCacheSize limits the cache, because leases that other nodes end are never removed from it.
const laneCacheSize = 100_000

func newLaneCache() laneCache { return laneCache{of: make(map[notifier.DeliveryID]int16)} }

func (m *laneCache) put(id notifier.DeliveryID, lane int16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.of) >= laneCacheSize {
		clear(m.of)
	}
	m.of[id] = lane
}

func (m *laneCache) remove(id notifier.DeliveryID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.of, id)
}

// findLanes returns the lanes of ids, with -1 for deliveries that do not exist.
func (l *Ledger) findLanes(ctx context.Context, db querier, ids []notifier.DeliveryID) ([]int16, error) {
	const find = `SELECT d.nid, d.ordinal, d.lane FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.ordinal = s.ordinal AND f.nid BETWEEN $day OFFSET 0) d`
	out := make([]int16, len(ids))
	var unknown []notifier.DeliveryID
	l.lanes.mu.Lock()
	for i, id := range ids {
		lane, ok := l.lanes.of[id]
		if out[i] = lane; !ok {
			out[i] = -1
			unknown = append(unknown, id)
		}
	}
	l.lanes.mu.Unlock()
	if len(unknown) == 0 {
		return out, nil
	}
	found := make(map[notifier.DeliveryID]int16, len(unknown))
	for day, its := range groupByDay(unknown) {
		nids, chs := splitIDs(its)
		rows, _ := db.Query(ctx, withDayBounds(find, day), nids, chs) // ForEachRow returns the error
		var id notifier.DeliveryID
		var lane int16
		if _, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&id.Notification), &id.Ordinal, &lane}, func() error {
			found[id] = lane
			return nil
		}); err != nil {
			return nil, err
		}
	}
	for i, id := range ids {
		if lane, ok := found[id]; ok {
			out[i] = lane
		}
	}
	return out, nil
}

// leaseColumns holds leases as one array per column. Callers add them in primary key order to avoid deadlocks.
type leaseColumns struct {
	lane  []int16
	nid   [][16]byte
	ch    []int32
	fence []int64
}

// leaseIDsSQL unnests the arrays of a holdColumns, passed as $2 to $5, into rows.
const leaseIDsSQL = `(SELECT unnest($2::smallint[]) AS lane, unnest($3::uuid[]) AS nid, unnest($4::int[]) AS ordinal, unnest($5::bigint[]) AS fence)`

func (c *leaseColumns) add(lane int16, h ledger.LeaseID) {
	c.lane, c.nid = append(c.lane, lane), append(c.nid, h.ID.Notification)
	c.ch, c.fence = append(c.ch, int32(h.ID.Ordinal)), append(c.fence, h.Fence)
}
