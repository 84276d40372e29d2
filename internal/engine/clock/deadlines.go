package clock

import (
	"context"
	"sync"
	"time"
)

// Deadlines provides timeout contexts for network calls. A timer per call is expensive
// and rarely fires, so calls that start at nearly the same time share one context. This
// shortens a call's timeout by at most 1%. The zero value is ready to use.
type Deadlines struct {
	mu sync.Mutex
	// latest maps each timeout to the most recent context created for it.
	latest map[time.Duration]deadline
}

type deadline struct {
	ctx        context.Context
	reuseUntil time.Time
}

// WithTimeout returns a context that is done after timeout, or when parent is done.
// Every call must pass the same parent.
func (d *Deadlines) WithTimeout(parent context.Context, timeout time.Duration) context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	now, shared := time.Now(), d.latest[timeout]
	if shared.ctx == nil || now.After(shared.reuseUntil) {
		ctx, cancel := context.WithTimeout(parent, timeout)
		context.AfterFunc(ctx, cancel) // the context is shared, so no caller may cancel it early
		shared = deadline{ctx, now.Add(timeout / 100)}
		if d.latest == nil {
			d.latest = map[time.Duration]deadline{}
		}
		d.latest[timeout] = shared
	}
	return shared.ctx
}
