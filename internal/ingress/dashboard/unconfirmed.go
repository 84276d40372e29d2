package dashboard

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// stateUnconfirmed is shown in place of the state sent while the receipt that a route awaits is missing.
const stateUnconfirmed notifier.State = "unconfirmed"

// shownState returns the state on d's badge.
func shownState(d *notifier.DeliveryState) notifier.State {
	if d.State == notifier.StateSent && reach.LacksReceipt(d) {
		return stateUnconfirmed
	}
	return d.State
}

// shownNotificationState returns the state on n's badge.
func shownNotificationState(n *notifier.Notification) notifier.State {
	lacksReceipt := func(d notifier.DeliveryState) bool { return reach.LacksReceipt(&d) }
	isConfirmed := func(d notifier.DeliveryState) bool { return !d.Copy && reach.Confirmed(&d) }
	if n.State == notifier.StateSent && slices.ContainsFunc(n.Deliveries, lacksReceipt) && !slices.ContainsFunc(n.Deliveries, isConfirmed) {
		return stateUnconfirmed
	}
	return n.State
}

// ShownState returns the state on the notification's badge.
func (p *notificationPage) ShownState() notifier.State { return shownNotificationState(p.Notification) }

// ShownState returns the state on the notification's badge.
func (r notificationRow) ShownState() notifier.State { return shownNotificationState(r.Notification) }

// ShownState returns the state on the delivery's badge.
func (c deliveryCard) ShownState() notifier.State { return shownState(c.DeliveryState) }

// Tone returns the CSS class of the card's Advice.
func (c deliveryCard) Tone() string {
	switch {
	case reach.LacksReceipt(c.DeliveryState):
		return stateClass(stateUnconfirmed)
	case c.Arrived():
		return stateClass(notifier.StateSent)
	}
	return stateClass(c.State)
}
