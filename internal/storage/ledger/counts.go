package ledger

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

// Backlog counts the deliveries with a given channel, state and reason.
type Backlog struct {
	Channel notifier.Channel
	State   notifier.State
	Reason  notifier.Reason
	Count   int
	// OldestDue is the earliest due time, or zero if no delivery is due.
	OldestDue time.Time
}

// Unknowns counts the unresolved unknown outcomes of a notification type.
type Unknowns struct {
	Type  string
	Count int
	// Oldest is when the earliest of the counted deliveries ended.
	Oldest time.Time
}

// Spent records that a message counted against a frequency cap. It is used to rebuild lost
// counts.
type Spent struct {
	Cap     notifier.Cap
	Unit    string // see Cap.Unit
	Holder  notifier.DeliveryID
	SpentAt time.Time
	// Due is Delivery.ScheduledAt. It is set only for a cap that pauses.
	Due time.Time
}

// Tally counts a tenant's delivery events in a time interval. Nodes buffer the counts
// for a few seconds, so a crash loses the most recent ones.
type Tally struct {
	// From is the start of the interval, in UTC.
	From time.Time
	Type string
	// Channel is empty in counts of requests.
	Channel notifier.Channel
	Metric  tally.Metric
	// State is set for tally.Deliveries and tally.Corrections.
	State  notifier.State
	Reason notifier.Reason
	// Above is the bucket of tally.TimeToSend. See tally.Buckets.
	Above time.Duration
	Count int64
}

// UnresolvedGroup is a group of deliveries that have not been resolved or redriven. They are unknown
// or dead, or match Filter.Unreached. Grouping by hour and reason keeps the deliveries of one outage together.
type UnresolvedGroup struct {
	Type    string
	Channel notifier.Channel
	Account string
	State   notifier.State
	Reason  notifier.Reason
	// Hour is the hour in which the deliveries ended, in UTC.
	Hour  time.Time
	Count int64
	// Oldest is the earliest end time in the group.
	Oldest time.Time
	// More is true if counting stopped at the newest 10,000 deliveries in this state.
	// Count may then be too low, and older groups may be missing.
	More bool
}
