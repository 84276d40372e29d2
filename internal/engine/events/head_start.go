package events

import (
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/feed"
)

// maxHeadStart is the longest that a node leaves a due webhook to the other nodes.
const maxHeadStart = 2 * time.Second

// headStart lets other nodes lease a tenant's webhooks first, from when this node fails to reach the receiver until it
// gets a response. The node still makes any attempt that no other node makes.
type headStart struct {
	mu          sync.Mutex
	unreachable bool
	// due is the attempt that has been due since dueSince, which is zero if none is due.
	due      attempt
	dueSince time.Time
}

// attempt identifies one attempt at one webhook. In a busy feed, a different one can be due at every poll.
type attempt struct {
	after    int64
	failures int
}

// headStartAfter returns the other nodes' head start for a webhook that has failed the given number of times.
func headStartAfter(failures int) time.Duration {
	if failures == 0 {
		return maxHeadStart
	}
	return min(retryDelay(failures-1, 0), maxHeadStart)
}

// isUnreachable reports whether an attempt failed in a way that this node's network can cause. Dropped packets on an
// open connection cause a timeout.
func isUnreachable(result *channels.Result) bool {
	if result.RetryAfter > 0 {
		return false
	}
	return result.Reason == notifier.ReasonUnreachable || result.Reason == notifier.ReasonTimeOut
}

// recordAttempt records whether this node's latest attempt failed to reach the receiver.
func (h *headStart) recordAttempt(unreachable bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unreachable = unreachable
	h.dueSince = time.Time{}
}

// recordStatus records the result of a poll, and reports whether a webhook is due.
func (h *headStart) recordStatus(status feed.PushStatus, now time.Time) (due bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if status.Pending == 0 || status.Leased {
		h.dueSince = time.Time{}
		return false
	}
	next := attempt{after: status.PendingAfter, failures: status.Failures}
	if h.dueSince.IsZero() || next != h.due {
		h.due = next
		h.dueSince = now
	}
	return true
}

// allowsLease reports whether this node may lease the next webhook.
func (h *headStart) allowsLease(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.unreachable {
		return true
	}
	return !h.dueSince.IsZero() && now.Sub(h.dueSince) >= headStartAfter(h.due.failures)
}
