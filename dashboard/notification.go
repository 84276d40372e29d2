package dashboard

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

// notificationPath is below what each notification has its page.
const notificationPath = "/notifications/"

// notificationPage is one notification.
type notificationPage struct {
	*notifier.Notification
	// Answer is what one wants to know, in a sentence.
	Answer                 string
	Key, Recipient         string
	Accepted, Send, Expiry timestamp
	Order                  string
	// Expired says that what is sent again needs a new expiry.
	Expired bool
	// Cancellable says that something of it waits.
	Cancellable bool
	Cards       []card
}

// card is one delivery.
type card struct {
	*notifier.DeliveryState
	Tone, Answer, Advice string
	// Step describes the delivery's place in a route, if any.
	Step string
	// Again says that a person had it sent again as this.
	Again bool
	// Resolvable and Redrivable say what a person may do about it.
	Resolvable, Redrivable bool
	// Early is until when the provider may still answer; zero: that time is over.
	Early    timestamp
	Timeline []event
	// Content is what it says; nil: only what changes was asked for.
	Content *contentView
}

// settleAfter is how long after its end a delivery is settled without force.
const settleAfter = time.Hour

// notification shows one by its id.
func (d *Dashboard) notification(v *request) (result, error) {
	if id, ordinal, ok := splitPreviewPath(v.rest); ok {
		return d.emailPreview(v, id, ordinal)
	}
	if _, err := notifier.ParseDeliveryID(v.rest); err == nil {
		return result{to: idPath(v.rest)}, nil
	}
	n, err := d.desk.Notification(v.Context(), v.who, v.rest)
	if err != nil {
		return result{}, err
	}
	a := &answers{now: v.now, policy: d.policy(n.Type)}
	body := &notificationPage{Notification: n, Answer: a.notification(n), Key: maskAddresses(n.Key), Recipient: maskAddresses(n.Recipient),
		Accepted: newTimestamp(n.AcceptedAt, v.now), Expiry: newTimestamp(n.ExpiresAt, v.now), Order: orders[n.Order].short}
	if n.SendAt.After(n.AcceptedAt) {
		body.Send = newTimestamp(n.SendAt, v.now)
	}
	reading, stop := context.WithTimeout(v.Context(), contentTimeout)
	defer stop()
	body.Expired = !n.ExpiresAt.IsZero() && !n.ExpiresAt.After(v.now)
	for i := range n.Deliveries {
		one := &n.Deliveries[i]
		body.Cancellable = body.Cancellable || !one.State.Finished()
		c := d.card(v, n, one, a)
		if v.Header.Get(partHeader) == "" { // what a message says stays as it is
			c.Content = d.content(reading, v, n, one)
			if c.Content.Hidden == contentUnavailable {
				stop()
			}
		}
		body.Cards = append(body.Cards, c)
	}
	return result{page: "notification", title: body.Answer, body: body}, nil
}

// card shows a delivery.
func (d *Dashboard) card(v *request, n *notifier.Notification, one *notifier.DeliveryState, a *answers) card {
	c := card{DeliveryState: one, Tone: tones[one.State], Answer: a.delivery(one), Step: phrase.RouteStep(n, one), Timeline: timeline(one, v.now)}
	switch {
	case did(one, notifier.ActRedrive):
		c.Advice = "A person had it sent again, as another delivery below."
	case did(one, notifier.ActNotSent):
		c.Advice = "It may be sent again."
	case c.Step != "" && one.Reason == notifier.ReasonGaveUp:
		// The general advice would claim that nothing arrived, even if another step did.
	case one.Reason != notifier.ReasonNone:
		c.Advice = advice(one.Reason, one.PossibleEffects)
	}
	c.Again = one.RedriveOf != notifier.DeliveryID{}
	c.Redrivable = one.Redrivable(n.Order)
	unknown := one.State == notifier.StateUnknown
	needsResolution := !c.Redrivable && one.Redrivable(notifier.OrderSendFirst)
	c.Resolvable = (unknown || needsResolution) && !did(one, notifier.ActNotSent) && !did(one, notifier.ActRedrive)
	if until := endedAt(one).Add(settleAfter); c.Resolvable && unknown && until.After(v.now) {
		c.Early = newTimestamp(until, v.now)
	}
	return c
}

// tones are how a state looks: done, waiting, bad, or of no concern.
var tones = map[notifier.State]string{
	notifier.StatePending: "wait", notifier.StateSending: "wait",
	notifier.StateSent: "good", notifier.StateDelivered: "good",
	notifier.StateUnknown: "doubt", notifier.StateRejected: "bad", notifier.StateExpired: "bad", notifier.StateDead: "bad",
	notifier.StateSuppressed: "quiet", notifier.StateCancelled: "quiet",
}
