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
		if r.Detail = string(d.Reason); reach.Has(d, notifier.ActNotSent) {
			r.Detail = "resolved"
		}
	}
	if d.Copy && slices.ContainsFunc(r.Deliveries, func(o notifier.DeliveryState) bool { return o.Channel == d.Channel && !o.Copy }) {
		return // the channel's state is that of its main recipients
	}
	if i := slices.IndexFunc(r.Channels, func(c channelState) bool { return c.Channel == d.Channel }); i >= 0 {
		r.Channels[i].State = notifier.Summarize(map[notifier.State]int{r.Channels[i].State: 1, d.State: 1})
	} else {
		r.Channels = append(r.Channels, channelState{d.Channel, d.State})
	}
}
