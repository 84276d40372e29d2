package coord

import (
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/policy"
)

// Retention tracks the longest tombstone lifetime and cap window of all policies loaded
// since startup. The values never shrink, because accepted deliveries keep their original
// settings when a policy is changed or removed.
//
// A rebuild of the caps reads only as far back as the longest window. During a rollout, a node
// that has not loaded a new type can therefore undercount that type's caps.
type Retention struct{ tombstone, capWindow atomic.Int64 }

// Extend increases the longest tombstone lifetime and cap window if any of the policies has a
// longer one. Only one goroutine may call it at a time.
func (r *Retention) Extend(policies *policy.Set) {
	for _, typ := range policies.Types() {
		r.tombstone.Store(int64(max(r.Tombstone(), policies.Policy(typ).Tombstone)))
	}
	r.capWindow.Store(int64(max(r.CapWindow(), LongestCapWindow(policies))))
}

// Tombstone returns the longest tombstone lifetime.
func (r *Retention) Tombstone() time.Duration { return time.Duration(r.tombstone.Load()) }

// CapWindow returns the longest frequency cap window.
func (r *Retention) CapWindow() time.Duration { return time.Duration(r.capWindow.Load()) }

// LongestCapWindow returns the longest frequency cap window in policies, or 0 if they have no caps.
func LongestCapWindow(policies *policy.Set) (longest time.Duration) {
	for _, typ := range policies.Types() {
		for _, c := range policies.Policy(typ).Caps {
			longest = max(longest, c.Window)
		}
	}
	return longest
}
