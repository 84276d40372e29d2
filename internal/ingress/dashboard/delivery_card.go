package dashboard

import (
	"cmp"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// deliveryCard is the section about one delivery on a notification's page.
type deliveryCard struct {
	*notifier.DeliveryState
	MaskedAddress string
	// Summary is empty if Step explains the outcome.
	Summary string
	// Doubts explains why the delivery is listed as possibly duplicated or possibly lost.
	Doubts []doubt
	// Advice states what may have arrived, and the next step.
	Advice   string
	Response lastResponse
	// Suppression is nil unless a suppression ended the delivery or now blocks it.
	Suppression *suppressionNote
	// Step describes the delivery's place in a route, if any.
	Step string
	// RedrivenAs is the delivery that replaced this one, or nil.
	RedrivenAs  *notifier.DeliveryID
	Identifiers []identifier
	// Actions are those that the caller can take, starting with the one that fits best.
	Actions []cardAction
	// Unavailable has a sentence for each action that the caller may expect, but cannot take.
	Unavailable []string
	// Resolutions are the choices of the resolve action.
	Resolutions []action
	Resend      resendOffer
	// ForceUntil is set while a resolution requires force.
	ForceUntil time.Time
	Timeline   []event
	// Content is nil in an automatic refresh. CollapsesContent hides it until the user expands it.
	Content          *contentView
	CollapsesContent bool
	// IsExpiredSignIn is true if the message's code or link has probably stopped working.
	IsExpiredSignIn bool

	isSignIn, contentRemoved bool
	// redrivable is true if the ledger would accept a redrive. Otherwise redriveBlocker may explain why not.
	redrivable     bool
	redriveBlocker string
	// retryable is true for a waiting webhook whose URL can be retried now.
	retryable bool
	// routeArrived is true if another step of the delivery's route has arrived, and routeUnconfirmed if one was sent but
	// lacks the receipt that it awaits.
	routeArrived, routeUnconfirmed bool
	// arrivalHidden is true if the delivery's only send may be missing from a restored ledger.
	arrivalHidden bool
	// optedOut is true if a suppression that the recipient chose blocks the delivery.
	optedOut bool
}

// cardAction is a button on a deliveryCard.
type cardAction struct {
	// Name is retry, resolve, redrive, resend or suppression.
	Name string
	// IsMain is true for the next step of a delivery that needs one.
	IsMain bool
}

func newDeliveryCard(n *notifier.Notification, d *notifier.DeliveryState, details admin.Details, s *summarizer) deliveryCard {
	c := deliveryCard{DeliveryState: d, MaskedAddress: d.Address, Step: reach.DescribeHop(n, d), RedrivenAs: findRedrive(n, d),
		Identifiers: identifiersOf(d, details), Suppression: newSuppressionNote(d, details), Response: findLastResponse(d)}
	c.arrivalHidden = s.rewinds[d.ID].hidesArrival(d)
	c.isSignIn = requests.IsSignIn(s.policy)
	c.IsExpiredSignIn = c.isSignIn && isExpired(n, s.now)
	c.contentRemoved = details.ContentRemoved
	c.optedOut = reach.IsOptOut(details.Cause)
	c.Timeline = foldRepetitions(buildTimeline(n, d, s.rewinds[d.ID]), d, c.Response.Text)
	if !c.isUnusedStep() || reach.MayHaveArrived(d) {
		c.Summary = s.describeDelivery(d)
	}
	if details.Address != "" {
		c.MaskedAddress = maskAddress(details.Address)
		c.retryable = reach.AwaitsRetry(n.Order, d)
	}
	c.routeArrived = d.Hop > 0 && slices.ContainsFunc(n.Deliveries, func(other notifier.DeliveryState) bool {
		return other.Hop != d.Hop && !other.Copy && reach.Confirmed(&other)
	})
	c.routeUnconfirmed = slices.ContainsFunc(n.Deliveries, func(other notifier.DeliveryState) bool {
		return other.Hop != d.Hop && reach.LacksReceipt(&other)
	})
	c.Doubts = explainPossibilities(n, d)
	var actions []action
	actions, c.redriveBlocker = availableActions(n, d, details, false)
	for _, a := range actions {
		if a.resolves {
			c.Resolutions = append(c.Resolutions, a)
		} else {
			c.redrivable = true
		}
	}
	if until := d.EndedAt.Add(ledger.ResolveAfter); d.State == notifier.StateUnknown && until.After(s.now) {
		c.ForceUntil = until
	}
	return c
}

// findRedrive returns the ID of the delivery that redrove d, or nil.
func findRedrive(n *notifier.Notification, d *notifier.DeliveryState) *notifier.DeliveryID {
	i := slices.IndexFunc(n.Deliveries, func(other notifier.DeliveryState) bool { return other.RedriveOf == d.ID })
	if i < 0 {
		return nil
	}
	return &n.Deliveries[i].ID
}

func (c deliveryCard) isUnusedStep() bool { return c.Step != "" && c.Reason == notifier.ReasonGaveUp }

// hasFailed reports whether the delivery ended without arriving, and was neither handled nor withheld on purpose.
func (c deliveryCard) hasFailed() bool {
	if !c.State.Finished() || c.Arrived() || c.isReplaced() || c.isDismissed() {
		return false
	}
	return reasons[c.Reason].nextStep != noAction
}

// RisksDuplicate reports whether the recipient may already have the message that a redrive would send.
func (c deliveryCard) RisksDuplicate() bool {
	return c.PossibleEffects > 0 || c.Resent() || c.routeArrived || c.routeUnconfirmed || c.arrivalHidden
}

// LatestResend returns the newest resend of the delivery, or nil if it was not resent.
func (c deliveryCard) LatestResend() *notifier.ResendView {
	for _, r := range slices.Backward(c.Resends) {
		if r.ResentAs != (notifier.DeliveryID{}) {
			return &r
		}
	}
	return nil
}

// offerActions sets Actions and Unavailable. Resend must already be set.
func (c *deliveryCard) offerActions(who *calls.Caller) {
	possible := map[string]bool{
		"retry":       c.retryable && who.May(calls.Redrive),
		"resolve":     len(c.Resolutions) > 0 && who.May(calls.Resolve),
		"redrive":     c.redrivable && who.May(calls.Redrive),
		"resend":      c.Resend.Allowed,
		"suppression": c.Suppression != nil && !c.Suppression.isLifted(),
	}
	preferred := c.preferredActions()
	for _, name := range slices.Concat(preferred, []string{"suppression", "redrive", "resend", "resolve"}) {
		if possible[name] {
			c.Actions = append(c.Actions, cardAction{name, len(c.Actions) == 0 && slices.Contains(preferred, name)})
			delete(possible, name)
		}
	}
	c.Unavailable = c.explainUnavailable(who)
}

// preferredActions returns the actions that can be the delivery's next step, best first.
func (c deliveryCard) preferredActions() []string {
	switch {
	case c.retryable:
		return []string{"retry"}
	case !c.hasFailed(), c.routeArrived:
		return nil
	case c.arrivalHidden:
		return []string{"suppression"} // any further send may be a duplicate
	case c.State == notifier.StateUnknown:
		return []string{"resolve"} // a redrive may be a duplicate
	case c.Suppression != nil && c.Suppression.isLifted() && !c.IsExpiredSignIn:
		return []string{"redrive", "resolve"}
	case c.Reason == notifier.ReasonInvalidAddress && c.Resend.AnyAddress:
		return []string{"resend"} // the address may have been mistyped
	case c.Reason == notifier.ReasonInvalidAddress:
		return []string{"suppression", "resolve"}
	case c.Reason == notifier.ReasonBadContent:
		return []string{"resolve"} // a redrive has the same content
	case c.IsExpiredSignIn:
		return []string{"suppression", "resolve"} // a suppression would block a new code too
	}
	return []string{"suppression", "redrive", "resolve"}
}

func (c deliveryCard) explainUnavailable(who *calls.Caller) (sentences []string) {
	if c.retryable && !who.May(calls.Redrive) {
		sentences = append(sentences, "Retrying now requires the support or operate scope.")
	}
	if c.redriveBlocker != "" {
		sentences = append(sentences, "Redrive is unavailable: "+c.redriveBlocker+".")
	}
	if c.Resend.Blocker != "" {
		sentences = append(sentences, "Resend is unavailable: "+c.Resend.Blocker+".")
	}
	needsResolution := slices.Contains(c.Resolutions, resolveNotSent) && !c.redrivable
	if needsResolution && who.May(calls.Redrive) && !who.May(calls.Resolve) {
		sentences = append(sentences, "Resolving this delivery requires the operate scope.")
	}
	return sentences
}

// rank orders the cards of a page: failed, unfinished, arrived, and then those that need no attention.
func (c deliveryCard) rank() int {
	switch {
	case c.hasFailed():
		return 0
	case !c.State.Finished():
		return 1
	case c.Arrived():
		return 2
	}
	return 3
}

// arrangeCards sorts a page's cards, and leaves each channel's content expanded only in its first card. If one of several
// deliveries has failed, it collapses all content, so that the outcomes are close together.
func arrangeCards(cards []deliveryCard) {
	slices.SortStableFunc(cards, func(a, b deliveryCard) int { return cmp.Compare(a.rank(), b.rank()) })
	comparesOutcomes := len(cards) > 1 && cards[0].hasFailed()
	shown := map[notifier.Channel]bool{}
	for i := range cards {
		c := &cards[i]
		c.CollapsesContent = comparesOutcomes || shown[c.Channel]
		shown[c.Channel] = true
	}
}
