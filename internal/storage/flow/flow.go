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
)

const (
	// MaxSublanes limits the sub-lanes of a lane. Further flows share them.
	MaxSublanes = 32
	// CacheTime is how long a node may use a flow's sub-lane assignment without renewing it. IdleTime is how long
	// after the last renewal an empty sub-lane can be assigned to another flow.
	CacheTime = 5 * time.Second
	IdleTime  = 3 * CacheTime
	// minTurn is the fewest deliveries requested from a sub-lane, which limits the number of queries.
	minTurn = 8
)

// Key identifies a flow within a base lane.
type Key struct {
	Lane           notifier.Lane
	Tenant, Fanout string
}

// KeyOf returns the flow to which delivery d of the given notification belongs.
func KeyOf(in *notifier.Intent, d *notifier.Delivery) Key {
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

// Lease leases up to limit deliveries from the sub-lanes in equal shares. It also returns the order for the next
// call, without the sub-lanes that ran out. After an error, it still returns the deliveries leased so far.
func (t Turns) Lease(limit int, lease func(id int64, n int) ([]notifier.Leased, error)) (all []notifier.Leased, _ Turns, _ error) {
	share := max(limit/max(len(t), 1), minTurn)
	for len(t) > 0 && len(all) < limit {
		id, n := t[0], limit-len(all)
		if len(t) > 1 {
			n = min(n, share)
		}
		got, err := lease(id, n)
		if err != nil {
			return all, t, err
		}
		if all, t = append(all, got...), slices.Clone(t[1:]); len(got) == n {
			t = append(t, id)
		}
	}
	return all, t, nil
}
