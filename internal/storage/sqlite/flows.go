package sqlite

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// flows gives each fan-out or tenant its own queue within a lane, called a sub-lane (see package flow). The assignments
// are not stored: after a restart, each fan-out or tenant gets a new sub-lane while its old one drains.
type flows struct {
	sublanes map[flow.Key]notifier.Lane
	owners   map[notifier.Lane]*flowOwner
	turns    map[notifier.Lane]flow.Turns
	// fullUntil holds, for each lane that had no free sub-lane, the time at which to look for one again.
	fullUntil map[notifier.Lane]time.Time
}

type flowOwner struct {
	key    flow.Key
	usedAt time.Time
}

func newFlows() flows {
	return flows{map[flow.Key]notifier.Lane{}, map[notifier.Lane]*flowOwner{}, map[notifier.Lane]flow.Turns{}, map[notifier.Lane]time.Time{}}
}

// assignSublane returns the sub-lane of the fan-out or tenant k. If k has none, it assigns an idle one.
func (w *writer) assignSublane(k flow.Key) (notifier.Lane, error) {
	const waiting = `SELECT 1 FROM queue INDEXED BY queue_due WHERE state = 'pending' AND lane = ? LIMIT 1`
	f := &w.flows
	if lane, ok := f.sublanes[k]; ok {
		f.owners[lane].usedAt = w.now
		return lane, nil
	}
	if w.now.Before(f.fullUntil[k.Lane]) {
		return k.Shared(), nil
	}
	for n := 1; n <= flow.MaxSublanes; n++ {
		lane := k.Sublane(n)
		owner := f.owners[lane]
		if owner != nil && w.now.Sub(owner.usedAt) < flow.IdleTime {
			continue
		}
		id, err := w.findOrCreateLaneID(lane)
		if err != nil {
			return lane, err
		}
		if r, err := w.queryRow(waiting, id); err != nil {
			return lane, fmt.Errorf("find an idle queue: %w", err)
		} else if r != nil {
			continue
		}
		if owner != nil {
			delete(f.sublanes, owner.key)
		}
		f.sublanes[k], f.owners[lane] = lane, &flowOwner{k, w.now}
		return lane, nil
	}
	f.fullUntil[k.Lane] = w.now.Add(flow.FullTime)
	return k.Shared(), nil
}

// leaseFairly leases from a lane and its sub-lanes in turns.
func (w *writer) leaseFairly(lane notifier.Lane, limit int, owner ledger.Owner, hashes dictionaryHashes) (leased []ledger.Leased, err error) {
	const find = `SELECT l.id FROM lane l WHERE l.channel = ? AND l.account = ? AND l.priority >= ? AND l.priority < ? || '0' AND EXISTS (
		SELECT 1 FROM queue q INDEXED BY queue_due WHERE q.state = 'pending' AND q.lane = l.id AND q.due <= ?)`
	var due []int64
	priority := string(lane.Priority) // '0' follows '/' in ASCII, so it bounds a prefix range
	err = w.forEachRow(find, func(r row) error { due = append(due, r.int(0)); return nil }, string(lane.Channel), lane.Account, priority, priority, toMicros(w.now))
	if err != nil {
		return nil, fmt.Errorf("find due queues: %w", err)
	}
	w.flows.turns[lane], err = w.flows.turns[lane].With(due).Lease(limit, func(round []flow.Share) (int, error) {
		before := len(leased)
		for i, s := range round {
			got, err := w.leaseDue(lane, s.ID, s.Limit, owner, hashes)
			if err != nil {
				return 0, err
			}
			leased, round[i].More = append(leased, got...), len(got) == s.Limit
		}
		return len(leased) - before, nil
	})
	return leased, err
}
