package receivers

import (
	"time"

	"github.com/notifier/notifier/internal/engine/clock"
)

// activeURLs holds the URLs that have admitted attempts, so that the timeouts from before a URL's recovery open no breaker.
// It is guarded by Tracker.mu.
//
// A response from another URL of the origin is no recovery. The origin's breaker is what finds a hanging URL among
// healthy ones, and then keeps it from taking their slots.
type activeURLs map[string]activeURL

type activeURL struct {
	attempts int
	// healthyBegan is the latest start of a healthy call.
	healthyBegan time.Time
}

func (all activeURLs) enter(v *Visit) {
	u := all[v.URL]
	u.attempts++
	all[v.URL] = u
}

func (all activeURLs) leave(v *Visit) {
	u := all[v.URL]
	u.attempts--
	if u.attempts > 0 {
		all[v.URL] = u
	} else {
		delete(all, v.URL)
	}
}

func (all activeURLs) recordHealthy(v *Visit) {
	if u, ok := all[v.URL]; ok {
		u.healthyBegan = clock.Later(u.healthyBegan, v.began)
		all[v.URL] = u
	}
}

// isOutdated reports whether a healthy call to the same URL began after v's. A probe's result always counts.
func (all activeURLs) isOutdated(v *Visit) bool {
	isProbe := v.probe || v.testsURL != nil
	return !isProbe && v.began.Before(all[v.URL].healthyBegan)
}
