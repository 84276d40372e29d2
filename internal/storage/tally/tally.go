// Package tally defines the supplementary per-minute counts that the dashboard reads.
//
// They share the ledger's table with the counts that [notifier.Tally] describes, but are
// stored under a separate tenant name, so other readers never see them.
// A supplementary count with a real delivery state is a signed correction: added to the
// ordinary counts, it leaves each finished delivery in exactly one state, with delivered
// counted as sent. The other counts have one of the pseudo-states below.
package tally

import (
	"time"

	"github.com/notifier/notifier"
)

const supplementarySuffix = " (supplementary)"

// Tenant returns the name under which a tenant's supplementary counts are stored.
func Tenant(tenant string) string { return tenant + supplementarySuffix }

// Pseudo-states. Their values are stored and must not change.
const (
	// Notifications counts accepted notifications.
	Notifications notifier.State = "notifications"
	// Replays counts requests that reused an idempotency key with the same content. It is an ordinary count.
	Replays notifier.State = ""
	// KeyConflicts counts requests that reused an idempotency key with different content.
	KeyConflicts notifier.State = "key_conflicts"
	// RejectedRequests counts sends that were refused, including KeyConflicts. The reason is the error code, TooEarly or MemberConflict.
	RejectedRequests notifier.State = "rejected_requests"
	// ResolvedNotSent counts unknown deliveries that an operator resolved as not sent.
	ResolvedNotSent notifier.State = "resolved_not_sent"
	// PossiblyDuplicated and PossiblyLost count deliveries as docs/operations/reconcile.md defines.
	PossiblyDuplicated notifier.State = "possibly_duplicated"
	PossiblyLost       notifier.State = "possibly_lost"
	// TimeToSend is a histogram of first attempts. The reason is a Bucket's name.
	TimeToSend notifier.State = "time_to_send"
)

// TooEarly replaces the code invalid in a count of requests whose send_at is too far ahead. The relay holds such a
// request, and submits it again.
const TooEarly notifier.Code = "invalid (send_at)"

// MemberConflict replaces the code key_reused in a count of fan-out recipients that were already added with different
// data. Each of them has its notification, whereas another key conflict can be a lost message.
const MemberConflict notifier.Code = "key_reused (fan-out)"

// A Bucket holds the durations above the previous bucket's limit, up to its own.
type Bucket struct {
	Name  notifier.Reason
	Limit time.Duration
}

// Buckets are the buckets of TimeToSend. The last one holds all longer durations.
var Buckets = [...]Bucket{
	{"10ms", 10 * time.Millisecond}, {"25ms", 25 * time.Millisecond}, {"50ms", 50 * time.Millisecond},
	{"100ms", 100 * time.Millisecond}, {"250ms", 250 * time.Millisecond}, {"1s", time.Second},
	{"5s", 5 * time.Second}, {"30s", 30 * time.Second}, {"5m", 5 * time.Minute}, {"1h", time.Hour}, {Name: "more"},
}

// BucketOf returns the name of the bucket that holds d.
func BucketOf(d time.Duration) notifier.Reason {
	i := 0
	for i < len(Buckets)-1 && d > Buckets[i].Limit {
		i++
	}
	return Buckets[i].Name
}
