// Package flow divides a lane fairly between flows. A flow is a fan-out, or a tenant's other
// notifications.
//
// A ledger gives each flow with waiting deliveries its own sub-lane: a lane whose priority has a
// suffix, such as "bulk/3". Deliveries that are leased at acceptance stay in the base lane. A
// lease takes turns between a base lane and its sub-lanes, and the suffix never leaves the ledger.
package flow

import (
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// MaxSublanes limits the sub-lanes of a lane. Further flows share them.
	MaxSublanes = 32
	// CacheTime is how long a node may use a flow's sub-lane assignment without renewing it. IdleTime is how long
	// after the last renewal an empty sub-lane can be assigned to another flow.
	CacheTime = 5 * time.Second
	IdleTime  = 3 * CacheTime
	// FullTime is how long a ledger waits before it looks again for a free sub-lane in a lane that had none.
	FullTime = time.Second
	// minTurn is the fewest deliveries requested from a sub-lane, which limits the number of queries.
	minTurn = 8
)

// Key identifies a flow within a base lane.
type Key struct {
	Lane           notifier.Lane
	Tenant, Fanout string
}

// KeyOf returns the flow to which delivery d of the given notification belongs.
func KeyOf(in *ledger.Intent, d *notifier.Delivery) Key {
	k := Key{Lane: d.Lane, Tenant: in.Tenant}
	if d.Terms.Fanout {
		k.Fanout, _, _ = strings.Cut(in.Key, "/")
	}
	return k
}

// Name returns a name that is unique among the flows of a lane.
func (k Key) Name() string { return k.Fanout + "/" + k.Tenant }

// Sublane returns the nth sub-lane of the flow's lane, counting from 1.
func (k Key) Sublane(n int) notifier.Lane {
	k.Lane.Priority += notifier.Priority("/" + strconv.Itoa(n))
	return k.Lane
}

// Shared returns the sub-lane that the flow shares with others if none is free.
func (k Key) Shared() notifier.Lane {
	return k.Sublane(1 + int(crc32.ChecksumIEEE([]byte(k.Name()))%MaxSublanes))
}

// Base returns a stored lane without its sub-lane suffix.
func Base(l notifier.Lane) notifier.Lane {
	priority, _, _ := strings.Cut(string(l.Priority), "/")
	l.Priority = notifier.Priority(priority)
	return l
}

// KeepEarliest records at as the due time of l's base lane, unless due already has an earlier time.
func KeepEarliest(due map[notifier.Lane]time.Time, l notifier.Lane, at time.Time) {
	if known, ok := due[Base(l)]; !ok || at.Before(known) {
		due[Base(l)] = at
	}
}

// Turns is the order in which the sub-lanes with due deliveries are served, by their IDs.
type Turns []int64

// With returns the order in which to serve the due sub-lanes: new ones first, then the others in their order in t.
func (t Turns) With(due []int64) Turns {
	added := slices.DeleteFunc(slices.Clone(due), func(id int64) bool { return slices.Contains(t, id) })
	return append(added, slices.DeleteFunc(slices.Clone(t), func(id int64) bool { return !slices.Contains(due, id) })...)
}

// Share is a sub-lane's part of one round of leases.
type Share struct {
	ID    int64
	Limit int
	// More is set by the ledger if the sub-lane may have more due deliveries after this round.
	More bool
}

// Lease divides limit equally between the sub-lanes, in rounds, until it is reached or they run out. lease serves one
// round and returns the number of deliveries that it leased. Lease returns the order for the next call, without the
// sub-lanes that ran out.
func (t Turns) Lease(limit int, lease func(round []Share) (int, error)) (Turns, error) {
	for len(t) > 0 && limit > 0 {
		var round []Share
		share := max((limit+len(t)-1)/len(t), minTurn)
		for left := limit; left > 0 && len(round) < len(t); left -= share {
			round = append(round, Share{ID: t[len(round)], Limit: min(share, left)})
		}
		leased, err := lease(round)
		if err != nil {
			return t, err
		}
		limit, t = limit-leased, slices.Clone(t[len(round):])
		for _, s := range round {
			if s.More {
				t = append(t, s.ID)
			}
		}
	}
	return t, nil
}
