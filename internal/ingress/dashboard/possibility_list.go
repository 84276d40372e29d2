package dashboard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// This file has what the lists of possible duplicates and losses add to an ordinary search.

// searchTitle names a list after the overview's figure that links to it.
func searchTitle(possibly notifier.Possibility) string {
	switch possibly {
	case notifier.PossiblyDuplicated:
		return "Possible duplicates"
	case notifier.PossiblyLost:
		return "Possibly lost"
	}
	return "Notifications"
}

// markAffected marks the channels whose deliveries match s, if s selects a possibility.
func (r *notificationRow) markAffected(s *notifier.Search) {
	if s.Possibly == "" {
		return
	}
	r.ListedAs = s.Possibly
	for i, d := range r.Deliveries {
		if !reach.Matches(s, r.Deliveries, i) {
			continue
		}
		c := &r.Channels[slices.IndexFunc(r.Channels, func(c channelState) bool { return c.Channel == d.Channel })]
		c.Affected++
		c.Delivery = d.ID
	}
}

// AffectedChannels names the marked channels, as in "apns (2), sms", or returns "" if there are none.
func (r notificationRow) AffectedChannels() string {
	var names []string
	for _, c := range r.Channels {
		switch {
		case c.Affected == 1:
			names = append(names, string(c.Channel))
		case c.Affected > 1:
			names = append(names, fmt.Sprintf("%s (%d)", c.Channel, c.Affected))
		}
	}
	return strings.Join(names, ", ")
}

// AffectedLabel returns what the list's title and the row's channels leave open: which of several channels are affected, or
// how many deliveries of the only one. It returns "" if there is nothing to add.
func (r notificationRow) AffectedLabel() string {
	if len(r.Channels) != 1 {
		return r.AffectedChannels()
	}
	if count := r.Channels[0].Affected; count > 1 {
		return formatDeliveryCount(count, "")
	}
	return ""
}

// AffectedCount describes how many deliveries the page marks, or returns "" if it marks none.
func (p *searchPage) AffectedCount() string {
	var deliveries, notifications int64
	for _, r := range p.Rows {
		for _, c := range r.Channels {
			deliveries += c.Affected
		}
		if r.AffectedChannels() != "" { // a match of the idempotency key is listed even if it is not affected
			notifications++
		}
	}
	if deliveries == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %d %s", formatDeliveryCount(deliveries, ""), notifications, plural(notifications, "notification", "notifications"))
}

// UnfinishedPath returns a search for the deliveries that can still join the list.
func (p *searchPage) UnfinishedPath() string {
	params := []string{"state", string(notifier.StateSending + "," + notifier.StatePending)}
	for _, name := range []string{"q", recipientOf, "address", "fanout", "type", "channel", "account"} {
		params = append(params, name, p.Query.Get(name))
	}
	return link(searchPath, params...)
}
