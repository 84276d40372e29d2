package dashboard

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reach"
)

type notificationRow struct {
	*notifier.Notification
	Accepted timestamp
	// Detail is the reason of a delivery in the notification's state.
	Detail   string
	Channels []channelState
	Attempts int
}

// channelState summarizes a notification's deliveries on one channel.
type channelState struct {
	Channel notifier.Channel
	State   notifier.State
	// Delivery is the newest delivery in that state.
	Delivery notifier.DeliveryID
	reason   notifier.Reason
}

// Problem describes a channel's failure in one word. It returns "" if the channel did not fail.
func (c channelState) Problem() string {
	switch {
	case stateClass(c.State) == "bad":
		return "failed"
	case c.State == notifier.StateUnknown, c.State == notifier.StateSuppressed && c.reason != notifier.ReasonGaveUp:
		return string(c.State)
	}
	return ""
}

// Problems returns the failed channels that the notification's own state does not reveal.
func (r notificationRow) Problems() []channelState {
	return slices.DeleteFunc(slices.Clone(r.Channels), func(c channelState) bool { return c.State == r.State || c.Problem() == "" })
}

func notificationRows(notifications []*notifier.Notification, now time.Time) (rows []notificationRow) {
	for _, n := range notifications {
		row := notificationRow{Notification: n, Accepted: newTimestamp(n.AcceptedAt, now)}
		for i := range n.Deliveries {
			row.addDelivery(&n.Deliveries[i])
		}
		rows = append(rows, row)
	}
	return rows
}

func (r *notificationRow) addDelivery(d *notifier.DeliveryState) {
	for _, a := range d.Attempts {
		if !a.Late {
			r.Attempts++
		}
	}
	if r.Detail == "" && d.State == r.State {
		if r.Detail = endCause(d); reach.Has(d, notifier.ActNotSent) {
			r.Detail = "resolved"
		}
	}
	if d.Copy && slices.ContainsFunc(r.Deliveries, func(o notifier.DeliveryState) bool { return o.Channel == d.Channel && !o.Copy }) {
		return // the channel's state is that of its main recipients
	}
	state := channelState{d.Channel, d.State, d.ID, d.Reason}
	i := slices.IndexFunc(r.Channels, func(c channelState) bool { return c.Channel == d.Channel })
	if i < 0 {
		r.Channels = append(r.Channels, state)
		return
	}
	c := &r.Channels[i]
	if c.State = notifier.Summarize(map[notifier.State]int{c.State: 1, d.State: 1}); c.State == d.State {
		*c = state
	}
}
