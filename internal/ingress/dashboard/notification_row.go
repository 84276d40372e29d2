package dashboard

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/text/phrase"
)

// previewBudget limits the time that a list spends reading addresses and subjects. The remaining rows show less.
const previewBudget = 2 * time.Second

type notificationRow struct {
	*notifier.Notification
	Accepted timestamp
	// Detail is the reason of a delivery in the notification's state.
	Detail   string
	Channels []channelState
	Attempts int
	// Address is masked. It and Subject belong to one of the deliveries, and are empty if they cannot be shown.
	Address, Subject string
	// ListedAs is the possibility that the list selects, if any.
	ListedAs notifier.Possibility
}

// channelState summarizes a notification's deliveries on one channel.
type channelState struct {
	Channel notifier.Channel
	State   notifier.State
	// Shown is State as the dashboard displays it.
	Shown notifier.State
	// Delivery is the newest delivery in that state, or the newest affected one if there is any.
	Delivery notifier.DeliveryID
	// Affected counts the deliveries that put the row in a list of possible duplicates or losses.
	Affected int64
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

// Problems returns the failed channels that neither the notification's own state nor a label of possible loss reveals.
func (r notificationRow) Problems() []channelState {
	return slices.DeleteFunc(slices.Clone(r.Channels), func(c channelState) bool {
		labeledLost := c.Affected > 0 && r.ListedAs == notifier.PossiblyLost
		return labeledLost || c.State == r.State || c.Problem() == ""
	})
}

// Possibly returns the distinct possibilities of the notification's deliveries.
func (r notificationRow) Possibly() []string {
	var all []notifier.Possibility
	for i := range r.Deliveries {
		all = append(all, reach.Possibilities(r.Deliveries, i)...)
	}
	slices.Sort(all)
	return phrase.Strings(slices.Compact(all))
}

// notificationRows returns the rows for the results of the search s.
func (d *Dashboard) notificationRows(v *request, notifications []*notifier.Notification, s notifier.Search) (rows []notificationRow) {
	ctx, cancel := context.WithTimeout(v.Context(), previewBudget)
	defer cancel()
	s = splitStates(s)
	for _, n := range notifications {
		row := notificationRow{Notification: n, Accepted: newTimestamp(n.AcceptedAt, v.now)}
		for i := range n.Deliveries {
			row.addDelivery(&n.Deliveries[i])
		}
		row.markAffected(&s)
		if n.Cancel {
			row.Subject = capitalize(reach.DescribeCancellation(n))
		}
		if shown := representativeDelivery(n, s); shown != nil && !n.Cancel && !isErased(n) && ctx.Err() == nil {
			address, content, err := d.cfg.Inspector.Preview(ctx, v.who.Tenant, n.Type, shown.ID)
			if err != nil && ctx.Err() == nil {
				d.reportError(v.Request, err)
			}
			if address != "" {
				row.Address = maskAddress(address)
			}
			if content != nil {
				row.Subject = parseStoredContent(shown.Channel, content).headline()
			}
			if row.Subject != "" {
				v.addViewed(n.ID)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// splitStates moves a comma-separated list in s.State to s.States, so that s can be matched against a delivery.
func splitStates(s notifier.Search) notifier.Search {
	if states := string(s.State); strings.Contains(states, ",") {
		s.State = ""
		for state := range strings.SplitSeq(states, ",") {
			s.States = append(s.States, notifier.State(state))
		}
	}
	return s
}

// representativeDelivery returns the delivery that stands for n in a list, or nil if n has none. It prefers a match of
// the filter, then a main recipient, then a step that its route used, then an address that people recognize.
func representativeDelivery(n *notifier.Notification, s notifier.Search) (best *notifier.DeliveryState) {
	bestRank := -1
	for i := range n.Deliveries {
		d, rank := &n.Deliveries[i], 0
		for _, preferred := range []bool{reach.Matches(&s, n.Deliveries, i), !d.Copy, d.Reason != notifier.ReasonGaveUp, d.Channel == notifier.ChannelEmail, d.Channel == notifier.ChannelSMS} {
			if rank *= 2; preferred {
				rank++
			}
		}
		if rank > bestRank {
			best, bestRank = d, rank
		}
	}
	return best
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
		if d.Resent() {
			r.Detail = "resent"
		}
	}
	if d.Copy && slices.ContainsFunc(r.Deliveries, func(o notifier.DeliveryState) bool { return o.Channel == d.Channel && !o.Copy }) {
		return // the channel's state is that of its main recipients
	}
	state := channelState{Channel: d.Channel, State: d.State, Shown: shownState(d), Delivery: d.ID, reason: d.Reason}
	i := slices.IndexFunc(r.Channels, func(c channelState) bool { return c.Channel == d.Channel })
	if i < 0 {
		r.Channels = append(r.Channels, state)
		return
	}
	c := &r.Channels[i]
	previous := c.State
	if c.State = notifier.Summarize(map[notifier.State]int{c.State: 1, d.State: 1}); c.State == d.State {
		*c = state
	} else if c.State != previous {
		c.Shown = c.State
	}
}
