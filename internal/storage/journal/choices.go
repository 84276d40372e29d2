package journal

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Change is a row of the table unjournaled. A ledger writes one in the commit of each choice, and keeps it until the
// journal has the choice.
type Change struct {
	ID int64     `json:"-"`
	At time.Time `json:"-"`
	// Suppressions and Pauses list the IDs of rows that were created or changed.
	Suppressions []string         `json:"suppressions,omitempty"`
	Pauses       []string         `json:"pauses,omitempty"`
	Consents     []ledger.Consent `json:"consents,omitempty"`
	// Reports lists the digests of the providers' reports that were applied.
	Reports []string `json:"reports,omitempty"`
	// Versions lists cancellations by version.
	Versions []Version  `json:"versions,omitempty"`
	Fanout   *FanoutRef `json:"fanout,omitempty"`
	Action   *Action    `json:"action,omitempty"`
	// Backlog is when a node began to keep sends in memory, because it could not append them. Unless Sends.Drained has
	// that time, the node may have stopped with them.
	Backlog time.Time `json:"backlog,omitzero"`
}

// FanoutRef identifies a fan-out that was cancelled.
type FanoutRef struct {
	Tenant, ID string
	Reason     notifier.Reason
}

// Action is a Cancel, Resolution or Erasure of some deliveries. Its other fields are those of their records.
type Action struct {
	Kind   Kind
	IDs    []notifier.DeliveryID
	Whole  bool
	State  notifier.State
	Reason notifier.Reason
	By     string
}

// Cancelled returns the change that a cancellation has made to some deliveries.
func Cancelled(ids []notifier.DeliveryID, by *notifier.Cancellation) *Change {
	return &Change{Action: &Action{Kind: Cancel, IDs: ids, Whole: by.Whole, Reason: by.Reason, By: by.By}}
}

// Resolved returns the change that a resolution has made to some deliveries.
func Resolved(ids []notifier.DeliveryID, r *notifier.Resolution) *Change {
	a := &Action{Kind: Resolution, IDs: ids, By: r.By}
	if r.Sent {
		a.State = notifier.StateSent
	}
	return &Change{Action: a}
}

// Erased returns the change of an erasure that has visited some notifications, and skipped the unfinished ones.
func Erased(visited, unfinished []notifier.ID, by string) *Change {
	a := &Action{Kind: Erasure, By: by}
	for _, id := range visited {
		if !slices.Contains(unfinished, id) {
			a.IDs = append(a.IDs, notifier.DeliveryID{Notification: id})
		}
	}
	return &Change{Action: a}
}

// IsEmpty reports whether c is an action on no delivery.
func (c *Change) IsEmpty() bool { return c.Action != nil && len(c.Action.IDs) == 0 }

// Choices is an entry of PartChoices. It has rows instead of commands, because a repeated STOP would search deliveries
// that are gone, and a repeated suppression would get a new ID.
//
// Among the versions of a row, an ended one wins, and otherwise the later one.
type Choices struct {
	Suppressions []notifier.Suppression
	Consents     []ledger.Consent
	Reports      []string
	Pauses       []notifier.Pause
	Fanouts      []CancelledFanout
	Versions     []Version
	// Backlogs holds the periods from each Change.Backlog until it was journaled.
	Backlogs []Doubt
	Records  []Record
}

// CancelledFanout is the row of a fan-out with its cancellation.
type CancelledFanout struct {
	fanout.Fanout
	Reason notifier.Reason
}

// Skip omits an API key's choices from a replay, to undo a mistake.
type Skip struct {
	Key   string    `json:"key"`
	Since time.Time `json:"since"`
}

// Omit removes the choices that skips name. A row that such a choice has ended is active again. The choices of
// recipients and providers remain, and so does every opt-out: an application may have relayed it, and a recipient who
// repeats one changes no row.
func (c *Choices) Omit(skips []Skip) {
	skipped := func(by string, at time.Time) bool {
		if by == notifier.ByRecipient || by == notifier.ByProvider {
			return false
		}
		return slices.ContainsFunc(skips, func(s Skip) bool { return s.Key == by && !at.Before(s.Since) })
	}
	for i := range c.Suppressions {
		if s := &c.Suppressions[i]; skipped(s.EndedBy, s.EndedAt) {
			s.EndedAt, s.EndedBy, s.EndedWhy = time.Time{}, "", ""
		}
	}
	for i := range c.Pauses {
		if p := &c.Pauses[i]; skipped(p.EndedBy, p.EndedAt) {
			p.EndedAt, p.EndedBy, p.EndedWhy = time.Time{}, "", ""
			p.Declined = false
		}
	}
	c.Suppressions = slices.DeleteFunc(c.Suppressions, func(s notifier.Suppression) bool {
		return skipped(s.By, s.At) && !reach.IsOptOut(s.Cause)
	})
	c.Pauses = slices.DeleteFunc(c.Pauses, func(p notifier.Pause) bool { return skipped(p.By, p.Since) })
	c.Fanouts = slices.DeleteFunc(c.Fanouts, func(f CancelledFanout) bool { return skipped(f.CancelledBy, f.CancelledAt) })
	c.Records = slices.DeleteFunc(c.Records, func(r Record) bool { return skipped(r.By, r.At) })
}

// Unstored is an entry of PartUnstored: a recipient's choice that arrived while the ledger was unavailable.
type Unstored struct {
	// Arrived is on the ledger's clock.
	Arrived time.Time
	// Token and Method are set for an unsubscribe link, and Receipt for a reply, a complaint or a provider's unsubscribe.
	Token, Method string
	Receipt       *notifier.Receipt
}
