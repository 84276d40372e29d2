package dashboard

import (
	"cmp"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// This file chooses the next step for a delivery. Keep it consistent with docs/guides/support.md.

// advise returns the card's Advice.
func (c deliveryCard) advise(n *notifier.Notification) string {
	switch {
	case c.isReplaced(): // the card links to the new delivery
		return ""
	case c.isUnusedStep(): // the usual text says that nothing arrived, but another step may have been sent
		return ""
	case c.Arrived() && !isErased(n):
		return c.adviseAfterArrival()
	case c.State == notifier.StateSending:
		return "An attempt is in progress; check again in a few minutes."
	case c.Reason == notifier.ReasonNone:
		return ""
	}
	e := explanation{nextStep: c.chooseNextStep()}
	switch {
	case c.isDismissed():
		return e.advise("this delivery was resolved as not sent")
	case c.arrivalHidden:
		e.nextStep = cmp.Or(nextStepsAfterRewind[c.Reason], e.nextStep)
		return e.advise("the message may have arrived, because the restored ledger can be missing a send")
	}
	return e.advise(describeDeliveryEffects(n, c.DeliveryState))
}

// adviseAfterArrival returns the next step if the recipient reports that a sent message is missing.
func (c deliveryCard) adviseAfterArrival() string {
	if c.Channel == notifier.ChannelWebhook {
		return "If the receiver's owner cannot find it, give them the webhook-id under IDs for tracing."
	}
	var steps []string
	if c.Channel == notifier.ChannelEmail {
		steps = append(steps, "have them check the spam folder")
	}
	if c.isSignIn {
		steps = append(steps, "have them request a new code or link")
	} else if c.Resend.Allowed {
		steps = append(steps, "resend it")
	}
	steps = append(steps, "give the provider the IDs for tracing")
	return "If the recipient cannot find it, " + strings.Join(steps, ", or ") + "."
}

// chooseNextStep adapts the usual next step for the delivery's reason to what has happened since.
func (c deliveryCard) chooseNextStep() string {
	step := explain(c.DeliveryState, c.Reason).nextStep
	isLifted := c.Suppression != nil && c.Suppression.isLifted()
	switch {
	case c.isSignIn && !isLifted && c.Reason == notifier.ReasonInvalidAddress && c.Channel == notifier.ChannelEmail:
		// Removing the address, as for other types, would lock its owner out.
		return "check the address with the recipient. Correct it in your application or, if it works again, remove its suppression. " +
			"Then have them request a new code or link"
	case isLifted && c.Reason == notifier.ReasonInvalidAddress:
		step = "check that the address works again, then redrive"
	case isLifted, c.isDismissed() && c.State == notifier.StateUnknown:
		step = "redrive it if the message is still wanted"
	case c.Reason == notifier.ReasonCaller, c.Reason == notifier.ReasonOperator:
		step = "no action is needed, but your application must send a new notification if the message is still wanted"
	case step == decideAboutPush && (c.redriveBlocker != "" || c.routeArrived || c.IsExpiredSignIn):
		step = acceptPushLoss
	}
	switch {
	case c.optedOut && c.Reason == notifier.ReasonSuppression:
		return respectOptOut
	case c.routeArrived:
		return replaceRedrive(step, avoidDuplicate)
	case c.IsExpiredSignIn && strings.Contains(step, "redrive"):
		return replaceRedrive(step, requestNewSignIn)
	case c.IsExpiredSignIn && (c.hasFailed() || c.isDismissed()):
		return step + ". " + capitalize(requestNewSignIn)
	case c.contentRemoved:
		return replaceRedrive(step, "the content has been removed, so only your application can send the message again")
	}
	return step
}

// isReplaced reports whether the delivery was redriven or resent.
func (c deliveryCard) isReplaced() bool {
	return reach.Has(c.DeliveryState, notifier.ActRedrive) || c.Resent()
}

// isDismissed reports whether the delivery was resolved as not sent.
func (c deliveryCard) isDismissed() bool { return reach.Has(c.DeliveryState, notifier.ActNotSent) }
