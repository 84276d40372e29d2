package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// LateAfter is the age of a notification from which its outcomes and evidence are late. Only late ones are indexed by
// time, so an ordinary send writes no index entry. The others are found by their notification's ID. Both schemas have
// this value in the indexes outcome_late and evidence_late.
const LateAfter = time.Hour

// Change is an outcome or a piece of evidence.
type Change struct {
	At time.Time
	ID notifier.ID
	// Own is true if the notification belongs to the tenant of the ChangeScan.
	Own bool
}

// ChangeScan selects up to Limit changes of all tenants, so that its cost does not depend on the tenant's share.
type ChangeScan struct {
	Tenant string
	// If Late is true, the scan returns the late outcomes and evidence that follow (After.At, After.ID), in that order.
	// Otherwise, it returns the outcomes of the notifications that follow After.ID, by ID.
	Late  bool
	After Change
	Limit int
}

// ChangedAt returns the time of a delivery's outcome or latest evidence, or zero if the delivery is unfinished.
func (r *Record) ChangedAt() time.Time {
	if r.End == nil {
		return time.Time{}
	}
	latest := timeOrZero(r.End.Attempt.FinishedAt)
	for i := range r.Evidence {
		if at := timeOrZero(r.Evidence[i].Attempt.FinishedAt); at.After(latest) {
			latest = at
		}
	}
	return latest
}
