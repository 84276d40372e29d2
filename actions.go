package notifier

import (
	"strconv"
	"time"
)

// Cancellation records who cancelled a delivery and why.
type Cancellation struct {
	// Reason is ReasonCaller, ReasonOperator or ReasonForgotten.
	Reason  Reason
	By, Why string
	// Whole is true if the entire notification is cancelled. The cancellation is then recorded on finished
	// deliveries too, so that they trigger no fallback channel and bulk redrives skip them.
	Whole bool
}

// Redrive is an operator's request to resend a failed delivery as a new delivery.
type Redrive struct {
	ID DeliveryID
	// ExpiresAt is the new delivery's expiry. Zero means the notification's expiry.
	ExpiresAt time.Time
	By, Why   string
	// DryRun validates the request without applying it.
	DryRun bool
	// Bulk is true if a filter selected the delivery. The redrive is then rejected if the
	// notification was cancelled, or another hop of its route is unfinished or was sent.
	Bulk bool
	// IfRevision, if set, rejects the redrive unless the notification still has this revision, which counts its
	// redrives, its resends and its cancellation.
	IfRevision *int
}

// ActKind is a kind of operator action on a delivery.
type ActKind string

// Operator actions.
const (
	// ActCancel cancels the delivery or prevents further attempts.
	ActCancel ActKind = "cancel"
	// ActSent and ActNotSent record an operator's decision that the message was or was not
	// sent.
	ActSent    ActKind = "sent"
	ActNotSent ActKind = "not_sent"
	// ActRedrive resends the message as a new delivery.
	ActRedrive ActKind = "redrive"
)

// ActView is the API representation of an operator action.
type ActView struct {
	At  time.Time `json:"at"`
	Act ActKind   `json:"act"`
	// By is the name of the API key that the operator used.
	By  string `json:"by"`
	Why string `json:"why"`
}

// ResendView links a delivery to its resend or to its original. Exactly one of ResentAs and ResendOf is set.
type ResendView struct {
	At       time.Time  `json:"at"`
	ResentAs DeliveryID `json:"resent_as,omitzero"`
	ResendOf DeliveryID `json:"resend_of,omitzero"`
	// By is the name of the API key that the operator used.
	By  string `json:"by"`
	Why string `json:"why"`
}

// Resent reports whether an operator has resent the delivery as a new notification.
func (d *DeliveryState) Resent() bool {
	for _, r := range d.Resends {
		if r.ResentAs != (DeliveryID{}) {
			return true
		}
	}
	return false
}

func (d *DeliveryState) hasAction(act ActKind) bool {
	for _, a := range d.Acts {
		if a.Act == act {
			return true
		}
	}
	return false
}

// ClaimKey returns the key that a worker locks (claims) before it attempts a delivery.
// This is normally the [EffectKey], which identifies one message to one address.
//
// A redrive has the same effect key as the original delivery, so that receivers can
// detect a duplicate. It gets a different claim key, because otherwise the original's
// tombstone would block the send.
func ClaimKey(effectKey string, id, redriveOf DeliveryID) string {
	if redriveOf == (DeliveryID{}) {
		return effectKey
	}
	return Child(effectKey, "redrive", strconv.Itoa(int(id.Ordinal)))
}

// CapUnit returns the ID under which frequency caps count the delivery's nth attempt.
// Attempts with the same ID count as one send. A redrive or a send through a fallback
// account gets a separate ID, so it counts as another send. The redrives of a channel's
// addresses share theirs. See also the CapUnit function.
func (d *Delivery) CapUnit(n int) string {
	unit := CapUnit(d.ID.Notification, d.Lane.Channel, n)
	if d.Terms.Fallback {
		unit += ":hop" + strconv.Itoa(d.Terms.Hop)
	}
	switch {
	case d.RedriveOf == (DeliveryID{}), d.Terms.Redrives == 0 && d.Terms.ReceiptRetries > 0:
		return unit
	case d.Terms.Redrives > 0:
		return unit + ":redrive" + strconv.Itoa(d.Terms.Redrives)
	}
	return unit + ":" + strconv.Itoa(int(d.ID.Ordinal))
}

// Selection selects a tenant's deliveries for a bulk action.
type Selection struct {
	Tenant string
	Filter
	// Types is as in Search. An erasure ignores it, and covers all types.
	Types []string
	// Cursor is Acted.Next from the previous call, or empty for the first call.
	Cursor string
	// DryRun counts the affected deliveries without changing them.
	DryRun bool
	// IncludeRedrivesBefore applies to deliveries that are themselves redrives, which a bulk
	// redrive skips by default. Those created before this time are included. The time must
	// be in the past, so that a retried request does not redrive the deliveries that it just
	// created.
	IncludeRedrivesBefore time.Time
}

// Acted is the result of one page of a bulk action.
type Acted struct {
	// Done counts deliveries changed by this call, and Already those changed by an
	// earlier call.
	Done, Already int
	// Redriven is the number of changed deliveries that this call also resent as new
	// deliveries.
	Redriven int
	// Replaced is the number of cancelled deliveries whose notification had replaced an unsent version of its entity.
	// That version is not sent either.
	Replaced int
	// Refused counts deliveries for which the action is not allowed. Refusals has the
	// reasons.
	Refused  int
	Refusals []Refusal
	// Next is the cursor for the next call, or empty after the last page.
	Next string
	// Skipped counts the deliveries that a bulk redrive ignored because they are themselves
	// redrives (see Selection.IncludeRedrivesBefore), or are pending and cannot be retried now.
	Skipped int
}

// Refusal counts the deliveries that a bulk action rejected for one reason.
type Refusal struct {
	Detail  string     `json:"detail"`
	Count   int        `json:"count"`
	Example DeliveryID `json:"example"`
}
