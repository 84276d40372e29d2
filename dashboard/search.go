package dashboard

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// findPage is a search and what it found.
type findPage struct {
	// Asked are the fields of the form.
	Asked findForm
	// When is the time that was searched, in words.
	When string
	// What can be chosen in it.
	Types    []string
	Channels []notifier.Channel
	States   []notifier.State
	Reasons  []notifier.Reason
	Spans    []spanOption
	Rows     []row
	// Older is the address of the next page; empty: there is none.
	Older string
	// Mistake says what is wrong with the form.
	Mistake string
}

// findForm is what somebody has typed and chosen. A Day goes before Within.
type findForm struct {
	Q, Day, Type, Channel, State, Reason, Within string
	// Account and Ended, an hour, narrow it to a group of what is to be settled. Links
	// have them, and the form does not.
	Account, Ended string
}

// findFormOf reads the form. Whoever names somebody or something is shown more days.
func findFormOf(q url.Values) findForm {
	f := findForm{Q: strings.TrimSpace(q.Get("q")), Day: strings.TrimSpace(q.Get("day")), Type: q.Get("type"), Channel: q.Get("channel"),
		State: q.Get("state"), Reason: q.Get("reason"), Within: q.Get("within"), Account: q.Get("account"), Ended: q.Get("ended")}
	switch {
	case f.Within != "":
	case f.Q != "":
		f.Within = "7d"
	default:
		f.Within = "24h"
	}
	return f
}

// spanOption is how far back is searched.
type spanOption struct {
	Value, Text string
	Back        time.Duration
}

var spans = []spanOption{
	{"1h", "the last hour", time.Hour},
	{"24h", "the last 24 hours", 24 * time.Hour},
	{"7d", "the last 7 days", calls.SearchFor},
	{"30d", "the last 30 days", 30 * 24 * time.Hour},
}

// row is a notification in a list.
type row struct {
	ID                      notifier.ID
	Type, Recipient, Answer string
	State                   notifier.State
	Tone                    string
	Channels                string
	Accepted                timestamp
	Repeats                 int
}

// pageLength is how many notifications a page has.
const pageLength = 50

// find searches by id, key or recipient, and lists what is newest where nothing is asked.
func (d *Dashboard) find(v *request) (result, error) {
	q := v.URL.Query()
	form := findFormOf(q)
	if to := idPath(form.Q); to != "" {
		return result{to: to}, nil
	}
	body := &findPage{Asked: form, Types: d.types(v.who), Channels: notifier.Channels[:], States: notifier.States[:],
		Reasons: findable(), Spans: spans}
	if form.Type != "" && !slices.Contains(body.Types, form.Type) {
		body.Types = append(body.Types, form.Type) // its policy is gone, and not its messages
	}
	filter, when, err := form.filter(v.now)
	if err != nil {
		body.Mistake = errorText(calls.Shown(err))
		return result{page: "find", title: "Find", body: body}, nil
	}
	body.When = when
	cursor := q.Get("cursor")
	byKey, err := d.byKey(v, form.Q, cursor)
	if err != nil {
		return result{}, err
	}
	found, err := d.search(v, filter, cursor)
	if e := calls.Shown(err); err != nil && !calls.Ours(e.Code) {
		body.Mistake = errorText(e)
	} else if err != nil {
		return result{}, err
	}
	if byKey != nil && len(found.Notifications) == 0 {
		return result{to: notificationPath + byKey.ID.String()}, nil
	}
	if byKey != nil && !slices.ContainsFunc(found.Notifications, func(n *notifier.Notification) bool { return n.ID == byKey.ID }) {
		found.Notifications = slices.Insert(found.Notifications, 0, byKey)
	}
	for _, n := range found.Notifications {
		body.Rows = append(body.Rows, d.row(n, v.now))
	}
	if found.Next != "" {
		q.Set("cursor", found.Next)
		q.Del("note")
		body.Older = "/find?" + q.Encode()
	}
	return result{page: "find", title: "Find", body: body}, nil
}

// idPath is the page of an id that somebody has typed; empty: it is none.
func idPath(typed string) string {
	if id, err := notifier.ParseID(typed); err == nil {
		return notificationPath + id.String()
	}
	if id, err := notifier.ParseDeliveryID(typed); err == nil {
		return notificationPath + id.Notification.String() + "#" + id.String()
	}
	return ""
}

// byKey is the notification with a key, which stands on the first page; nil: there is none.
func (d *Dashboard) byKey(v *request, key, cursor string) (*notifier.Notification, error) {
	if key == "" || cursor != "" || notifier.CheckKey(key) != nil {
		return nil, nil
	}
	return d.desk.ByKey(v.Context(), v.who, key)
}

// filter is what the form asks for, and when says in words of which time. Days are those
// of UTC, as all times are.
func (f *findForm) filter(now time.Time) (s notifier.Filter, when string, err error) {
	s = notifier.Filter{Type: f.Type, Channel: notifier.Channel(f.Channel), Account: f.Account, State: notifier.State(f.State),
		Reason: notifier.Reason(f.Reason), Recipient: f.Q}
	wrong := func(field, allowed string) error {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: "is " + allowed}
	}
	at := slices.IndexFunc(spans, func(s spanOption) bool { return s.Value == f.Within })
	switch {
	case f.Day != "":
		if s.Since, err = time.Parse(time.DateOnly, f.Day); err != nil {
			return s, "", wrong("day", "a date such as "+now.UTC().Format(time.DateOnly))
		}
		s.Until, when = s.Since.AddDate(0, 0, 1), "Accepted on "+s.Since.Format("2 Jan 2006")
	case at < 0:
		return s, "", wrong("within", "one of 1h, 24h, 7d, 30d")
	case spans[at].Back == calls.SearchFor:
		when = "Accepted in " + spans[at].Text + ", or unfinished" // the default range of a search
	default:
		s.Since, when = now.Add(-spans[at].Back), "Accepted in "+spans[at].Text
	}
	if f.Ended != "" {
		if s.EndedSince, err = time.Parse(time.RFC3339, f.Ended); err != nil {
			return s, "", wrong("ended", "the hour of a group, such as "+now.UTC().Truncate(time.Hour).Format(time.RFC3339))
		}
		s.EndedUntil, s.Unhandled = s.EndedSince.Add(time.Hour), true
		when = "To settle of " + newTimestamp(s.EndedSince, now).Minute() + " to " + newTimestamp(s.EndedUntil, now).Minute()
	}
	return s, when, nil
}

// search looks for a recipient, and if it looks like one, for an address too.
func (d *Dashboard) search(v *request, f notifier.Filter, cursor string) (calls.Found, error) {
	if d.desk.Searcher == nil {
		return calls.Found{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "this ledger finds notifications by their id and key alone"}
	}
	s := notifier.Search{Limit: pageLength, Filter: f}
	found, err := d.desk.Search(v.Context(), v.who, cursor, s)
	if err != nil || !addressPattern.MatchString(f.Recipient) {
		return found, err
	}
	s.Recipient, s.Address = "", f.Recipient
	more, err := d.desk.Search(v.Context(), v.who, cursor, s)
	return merged(found, more), err
}

// merged puts the pages of two searches together. It ends where the first of them stopped
// looking: what the other found beyond that comes with the next page.
func merged(a, b calls.Found) calls.Found {
	newestFirst := func(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) }
	end, _ := notifier.ParseID(a.Next) // without a next page, it is before all others
	if other, _ := notifier.ParseID(b.Next); newestFirst(other, end) < 0 {
		end, a.Next = other, b.Next
	}
	all := slices.Concat(a.Notifications, b.Notifications)
	all = slices.DeleteFunc(all, func(n *notifier.Notification) bool { return newestFirst(n.ID, end) > 0 })
	slices.SortFunc(all, func(a, b *notifier.Notification) int { return newestFirst(a.ID, b.ID) })
	a.Notifications = slices.CompactFunc(all, func(a, b *notifier.Notification) bool { return a.ID == b.ID })
	return a
}

// row shows a notification in a line.
func (d *Dashboard) row(n *notifier.Notification, now time.Time) row {
	a := &answers{now: now, policy: d.policy(n.Type)}
	var on []string
	for i := range n.Deliveries {
		if ch := string(n.Deliveries[i].Channel); !slices.Contains(on, ch) {
			on = append(on, ch)
		}
	}
	return row{ID: n.ID, Type: n.Type, Recipient: maskAddresses(n.Recipient), Answer: a.notification(n), State: n.State, Tone: tones[n.State],
		Channels: strings.Join(on, ", "), Accepted: newTimestamp(n.AcceptedAt, now), Repeats: n.Repeats}
}

// findPath is the address of a search.
func findPath(fields ...string) string {
	q := url.Values{}
	for i := 0; i+1 < len(fields); i += 2 {
		if fields[i+1] != "" {
			q.Set(fields[i], fields[i+1])
		}
	}
	return "/find?" + q.Encode()
}
