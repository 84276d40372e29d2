// Package feed holds the types and rules of the event feed that the SQLite and Postgres ledgers share.
//
// When a transaction stores an outcome or evidence, a database trigger records the delivery in a staging table. One
// publisher at a time turns those rows into numbered events. Only committed changes get a number, so an event from a
// slow transaction cannot appear behind a reader's cursor.
package feed

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Retention is how long events are kept. Events that await a webhook are kept longer.
//
// If the ledger's clock is set back, earlier events keep their time. They are then kept longer by as much as the clock
// changed, and only Sequence gives their order.
const Retention = 7 * 24 * time.Hour

// CauseSQL + CauseEndSQL is the cause of an event e whose delivery has the outcome o. Further conditions on its evidence
// v can go between the two.
const (
	CauseSQL = `CASE WHEN e.state = 'suppressed' AND NOT o.called THEN o.cause
		WHEN e.reason = 'invalid_address' AND (o.cause = 'stop' OR EXISTS (
			SELECT 1 FROM evidence v WHERE v.cause = 'stop' AND v.nid = o.nid AND v.ordinal = o.ordinal`
	CauseEndSQL = `)) THEN 'stop' ELSE '' END`
)

// Result is the part of a delivery's status whose changes produce events.
type Result struct {
	State     notifier.State
	Reason    notifier.Reason
	Complaint bool
}

// Change is a finished delivery whose result may have changed since its last event.
type Change struct {
	Delivery              notifier.DeliveryID
	Tenant, Type, Account string
	Channel               notifier.Channel
	At                    time.Time
	// Caller is the lease owner of the call that ended the delivery or, if none did, of the last attempt that may have
	// arrived. If it names a backup account, Number replaces Account.
	Caller ledger.Owner
	// Called is true if a call ended the delivery.
	Called bool
	// Result is initially the stored outcome. The function Number updates it from Evidence.
	Result
	ProviderID string
	Evidence   []ledger.EvidenceSummary
	// Previous is the result in the delivery's last event, or zero if no event is retained.
	Previous Result
	// Unsubscribed is true if the change is an unsubscribe, which needs an event even if the result is the same.
	Unsubscribed bool
	// Head is the tenant's last sequence number before this batch.
	Head int64
	// Position is set by Number.
	Position Position
}

// Number returns the changes that need an event, with their positions, and the new last
// sequence number of each affected tenant. A delivery must appear only once in changes.
func Number(changes []Change) (events []Change, heads map[string]int64) {
	heads = map[string]int64{}
	for _, c := range changes {
		var caller ledger.Owner
		if c.Called {
			caller = c.Caller
		}
		c.State, c.Reason = ledger.Shown(c.State, c.Reason, c.ProviderID, ledger.ApplicableEvidence(c.Channel, c.State, c.ProviderID, caller, c.Evidence))
		c.Complaint = slices.ContainsFunc(c.Evidence, func(w ledger.EvidenceSummary) bool { return w.Kind == ledger.EvidenceComplaint })
		if c.Result == c.Previous && !c.Unsubscribed {
			continue
		}
		if _, backup := c.Caller.Split(); backup != "" {
			c.Account = backup
		}
		heads[c.Tenant] = max(heads[c.Tenant], c.Head) + 1
		c.Position = Position{Sequence: heads[c.Tenant], Tag: rand.Int64()}
		events = append(events, c)
	}
	return events, heads
}

// Unsubscribes returns one change for each delivery in pending, whose elements have Delivery, Tenant, Type, At and Head
// set. finished holds those of the deliveries that are still stored. The others are past retention, and all that is
// known about them is that the email arrived.
func Unsubscribes(pending, finished []Change) (changes []Change) {
	for _, c := range pending {
		same := func(other Change) bool { return other.Delivery == c.Delivery }
		if slices.ContainsFunc(changes, same) {
			continue
		}
		at := c.At
		c.Channel, c.State = notifier.ChannelEmail, notifier.StateDelivered
		if i := slices.IndexFunc(finished, same); i >= 0 {
			c = finished[i]
		}
		c.At, c.Unsubscribed = at, true
		changes = append(changes, c)
	}
	return changes
}

// Push is a lease on the next webhook of a tenant.
type Push struct {
	Tenant string
	// Token identifies the lease.
	Token int64
	// The webhook contains the Count events that follow After. Both fields are fixed until it is acknowledged.
	After Position
	Count int
	// Failures counts the failed attempts at this webhook.
	Failures int
}

// Status is the progress of all feeds.
type Status struct {
	// Capturing is false if the triggers are not installed.
	Capturing bool
	// Unpublished is true if changes are waiting to become events. PublishLag is the age of the oldest, except for
	// unsubscribes, which may be waiting for their delivery to finish.
	Unpublished bool
	PublishLag  time.Duration
	Tenants     map[string]PushStatus
}

// PushStatus is the progress of a tenant's webhooks.
type PushStatus struct {
	// Pending counts unacknowledged events, and PushLag is the age of the first.
	Pending int64
	PushLag time.Duration
	// PendingAfter is the sequence number that the pending events follow, or 0 if there are none.
	PendingAfter int64
	// Leased is true while an attempt is in flight or a retry is not due yet.
	Leased bool
	// Failures counts consecutive failed attempts, and LastError describes the latest.
	Failures  int
	LastError string
}
