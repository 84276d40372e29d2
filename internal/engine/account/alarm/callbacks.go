package alarm

import (
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
)

const (
	// minRefusedCallbacks is the number of deliveries from which refused callbacks are reported.
	minRefusedCallbacks = 5
	// refusedCallbacksLifetime is how long the report lasts after the last refusal. An idle account would otherwise be
	// reported until its next message, even after a repair.
	refusedCallbacksLifetime = time.Hour
)

// Callbacks tracks the deliveries whose callbacks were refused since the last accepted one. The zero value is ready to
// use, and it is safe for concurrent use.
type Callbacks struct {
	mu          sync.Mutex
	deliveries  []notifier.DeliveryID
	lastRefusal time.Time
}

// RecordRefusal records that a callback about a real delivery was refused.
func (c *Callbacks) RecordRefusal(id notifier.DeliveryID, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.deliveries) < minRefusedCallbacks && !slices.Contains(c.deliveries, id) {
		c.deliveries = append(c.deliveries, id)
	}
	c.lastRefusal = now
}

// RecordAcceptance records that a callback was authenticated and parsed.
func (c *Callbacks) RecordAcceptance() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deliveries = nil
}

// Refused reports whether an operator must be told about the refusals.
func (c *Callbacks) Refused(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.deliveries) == minRefusedCallbacks && now.Sub(c.lastRefusal) < refusedCallbacksLifetime
}
