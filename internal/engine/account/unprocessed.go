package account

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// refusalTime is the period in which a delivery gets at most one immediate retry.
const refusalTime = time.Minute

// refusals tracks requests that the server provably did not process. This is normal during a
// graceful restart, so they are retried immediately and do not count as failures.
//
// A refusal does count as a failure, with backoff, if the delivery's retry is also refused
// or consecutive refusals exceed the concurrency limit. Otherwise a server that refuses
// everything would be called in a tight loop. A refused probe is a failure too, because only
// a response closes the circuit breaker.
//
// Requests excluded from a draining connection are not counted. A server that limits the
// requests per connection can exclude the same delivery many times, but each connection
// makes progress, and the requests it accepted inform the circuit breaker.
//
// The counts are per node, so a delivery can get one immediate retry on each node.
type refusals struct {
	// row counts the refusals since the provider's last healthy response.
	row atomic.Int32

	mu sync.Mutex
	// again holds the time at which each delivery was last granted an immediate retry.
	again  map[notifier.DeliveryID]time.Time
	pruned time.Time
}

// unprocessed reports whether the peer proved that it did not process the request.
func unprocessed(res *channels.Result) bool {
	return res.Again && res.Reason == notifier.ReasonUnreachable
}

// excuse records a refusal and reports whether the delivery may be retried immediately.
// slots is the account's concurrency limit.
func (r *refusals) excuse(id notifier.DeliveryID, slots int, now time.Time) bool {
	if int(r.row.Add(1)) > slots {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	recent := func(t time.Time) bool { return now.Sub(t) < refusalTime }
	if t, ok := r.again[id]; ok && recent(t) {
		return false
	}
	if r.again == nil {
		r.again = map[notifier.DeliveryID]time.Time{}
	}
	if !recent(r.pruned) {
		maps.DeleteFunc(r.again, func(_ notifier.DeliveryID, t time.Time) bool { return !recent(t) })
		r.pruned = now
	}
	r.again[id] = now
	return true
}

// answered resets the count of consecutive refusals.
func (r *refusals) answered() {
	if r.row.Load() != 0 {
		r.row.Store(0)
	}
}
