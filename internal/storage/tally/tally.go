// Package tally defines the per-minute counts that the dashboard and package failing read.
package tally

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// Metric is what a count measures.
type Metric uint8

// The metrics of the series [Activity].
const (
	// Deliveries counts accepted deliveries under StatePending, and finished ones under their state and reason. If evidence
	// later changes a delivery's state, it is also counted under the new one. The old state's count is reduced only if that
	// state was unknown.
	Deliveries Metric = iota
	// Corrections are signed. Added to Deliveries, they leave each finished delivery in exactly one state, with delivered
	// counted as sent.
	Corrections
	// Notifications counts accepted notifications.
	Notifications
	// Replays counts requests that reused an idempotency key with the same content.
	Replays
	// KeyConflicts counts requests that reused an idempotency key with different content.
	KeyConflicts
	// RejectedRequests counts sends that were refused, including KeyConflicts. The reason is the error code, TooEarly or MemberConflict.
	RejectedRequests
	// ResolvedNotSent counts unknown deliveries that an operator resolved as not sent.
	ResolvedNotSent
	// PossiblyDuplicated and PossiblyLost count deliveries as docs/operations/reconcile.md defines.
	PossiblyDuplicated
	PossiblyLost
	// TimeToSend is a histogram of first attempts, by Bucket.
	TimeToSend

	// The metrics of the series [Outcomes], which failing.Counts explains.

	OK
	Failed
	Routine
	Late
	LateRoutine
)

// metricNames are stored, so they must not change.
var metricNames = [...]string{
	Deliveries: "deliveries", Corrections: "corrections", Notifications: "notifications", Replays: "replays", KeyConflicts: "key_conflicts",
	RejectedRequests: "rejected_requests", ResolvedNotSent: "resolved_not_sent", PossiblyDuplicated: "possibly_duplicated",
	PossiblyLost: "possibly_lost", TimeToSend: "time_to_send", OK: "ok", Failed: "failed", Routine: "routine", Late: "late", LateRoutine: "late_routine",
}

func (m Metric) String() string { return metricNames[m] }

// ParseMetric reverses String. ok is false for a metric that only a later release knows.
func ParseMetric(name string) (m Metric, ok bool) {
	i := slices.Index(metricNames[:], name)
	return Metric(i), i >= 0
}

// Series is a tenant's counts of the metrics that are read together.
type Series struct{ Tenant, Name string }

// Activity returns the series of a tenant's requests and deliveries, which the dashboard shows.
func Activity(tenant string) Series { return Series{tenant, "activity"} }

// Outcomes returns the series from which package failing judges a tenant's types. Each delivery is counted for its tenant
// and again for AllTenants, so that one query covers the installation.
func Outcomes(tenant string) Series { return Series{tenant, "outcomes"} }

// AllTenants is the argument of Outcomes that selects the sum over all tenants.
const AllTenants = ""

// Series returns the tenant's series that contains m.
func (m Metric) Series(tenant string) Series {
	if m >= OK {
		return Outcomes(tenant)
	}
	return Activity(tenant)
}

// IsWait reports whether the failures that are stored with a reason were counted while their deliveries still waited.
func IsWait(r notifier.Reason) bool { return waitreason.Tallied.Has(r) }

// TooEarly replaces the code invalid in a count of requests whose send_at is too far ahead. The relay holds such a
// request, and submits it again.
const TooEarly notifier.Code = "invalid (send_at)"

// MemberConflict replaces the code key_reused in a count of fan-out recipients that were already added with different
// data. Each of them has its notification, whereas another key conflict can be a lost message.
const MemberConflict notifier.Code = "key_reused (fan-out)"

// Buckets holds the lower limits of the buckets of TimeToSend. A bucket has the durations above its limit, up to the next one.
var Buckets = [...]time.Duration{
	0, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond,
	time.Second, 5 * time.Second, 30 * time.Second, 5 * time.Minute, time.Hour,
}

// BucketOf returns the lower limit of the bucket that holds d.
func BucketOf(d time.Duration) time.Duration {
	above, _ := slices.BinarySearch(Buckets[:], d)
	return Buckets[max(above-1, 0)]
}
