package dashboard

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const pageSize = 50

var searchRanges = []period{
	{"15m", "Last 15 min", 15 * time.Minute}, {"1h", "Last hour", time.Hour}, {"6h", "Last 6 hours", 6 * time.Hour},
	{"24h", "Last 24 hours", 24 * time.Hour}, {"7d", "Last 7 days", calls.DefaultSearchRange}, {"30d", "Last 30 days", 30 * 24 * time.Hour},
	{anyTime, "Any time", 0},
}

// anyTime is the range for links that must include reminders, which end up to 400 days after they were accepted.
const anyTime = "all"

// sentStates is the state filter for the deliveries that count as sent.
const sentStates = string(notifier.StateSent + "," + notifier.StateDelivered)

// failedStates is the state filter for the deliveries that failed.
const failedStates = string(notifier.StateRejected + "," + notifier.StateExpired + "," + notifier.StateDead)

// figurePath returns the list behind a figure of deliveries. Those count when they end, whenever they were accepted.
func figurePath(filter, value, typ string, since time.Time) string {
	return link(searchPath, "type", typ, filter, value, "ended_since", since.UTC().Format(time.RFC3339), "within", anyTime)
}

// epoch is a Filter.Since that sets no limit. The zero time would select the default range.
var epoch = time.Unix(0, 0)

var (
	// menuFilters are the filters that have a menu in the search form, apart from the time range.
	menuFilters = []string{"type", "channel", "state", "reason", "possibly"}
	// chipFilters are the filters that only links set.
	chipFilters = []string{recipientOf, "address", "fanout", "account", "ended", "ended_since"}
)

type searchPage struct {
	Query  url.Values
	Types  []string
	Ranges []period
	// HasQuery is false for the page without a search or filter.
	HasQuery bool
	// ActiveFilters describes the fields that are set, apart from the search text. The form hides them all if none is.
	ActiveFilters []string
	// Chips are the active filters that have no field in the search form and are set by links.
	Chips []filterChip
	// DayZone is the time zone of the form's day.
	DayZone string
	// Scope describes the searched time range.
	Scope string
	Rows  []notificationRow
	Pager pager
	// StoppedAt is set if the search reached its limit of rows or time before it had filled the page. Notifications that
	// were accepted earlier have not been searched.
	StoppedAt time.Time
	// Invalid explains an invalid filter.
	Invalid string
	// InvalidAddress explains why search text that resembles an address is not a valid address.
	InvalidAddress string
	// FanoutPath links to the fan-out whose idempotency key is the search text, if there is one.
	FanoutPath string
	// SamplePath links to a sample request. It is empty if the list is filtered.
	SamplePath string
}

// AnyTimePath returns the same search over all retained notifications, or "" if this one already covers them.
func (p *searchPage) AnyTimePath() string {
	if p.Query.Get("within") == anyTime && p.Query.Get("day") == "" {
		return ""
	}
	q := maps.Clone(p.Query)
	q.Del("day")
	return linkWithParam(searchPath, q, "within", anyTime)
}

// AddressSearchPath returns a search for the text as an address, or "" if this search has covered addresses.
func (p *searchPage) AddressSearchPath() string {
	text := p.Query.Get("q")
	if text == "" || p.Query.Get("address") != "" || resemblesAddress(text) || pushToken.MatchString(text) {
		return ""
	}
	q := maps.Clone(p.Query)
	q.Del("q")
	return linkWithParam(searchPath, q, "address", text)
}

// UnfilteredPath returns the search for the same customer without any filter. It returns "" if this search names no
// customer, or if only its time range narrows it, for which there is AnyTimePath.
func (p *searchPage) UnfilteredPath() string {
	var set []string
	for _, name := range slices.Concat([]string{"q"}, chipFilters, menuFilters) {
		if p.Query.Get(name) != "" {
			set = append(set, name)
		}
	}
	for _, customer := range []string{"q", recipientOf, "address"} {
		if len(set) > 1 && slices.Contains(set, customer) {
			return link(searchPath, customer, p.Query.Get(customer), "within", anyTime)
		}
	}
	return ""
}

// describeFilters describes the filters of a query that have a field in the form's collapsible section.
func describeFilters(q url.Values) (active []string) {
	for _, name := range menuFilters {
		if value := q.Get(name); value != "" {
			active = append(active, name+": "+strings.ReplaceAll(value, ",", ", "))
		}
	}
	if day := q.Get("day"); day != "" {
		return append(active, "accepted: "+day)
	}
	if within := q.Get("within"); within != "" && within != anyTime {
		return append(active, "accepted: last "+within)
	}
	return active
}

// previousText is the field in which a form with an address filter submits the search text that it was loaded with.
const previousText = "previous_q"

// resubmittedPath returns the search that a form with previousText requests. New text replaces the address filter,
// which would otherwise hide every other customer.
func resubmittedPath(q url.Values) string {
	q = maps.Clone(q)
	if text := q.Get("q"); text != "" && text != q.Get(previousText) {
		q.Del("address")
	}
	return linkWithParam(searchPath, q, previousText, "")
}

var numberWithoutPlus = lazyregexp.New(`^(?:[\pZ\p{Pd}()./]*\d){7,17}$`)

// LacksPlus reports whether the search text looks like a phone number without its leading +.
func (p *searchPage) LacksPlus() bool {
	return numberWithoutPlus.MatchString(p.Query.Get("q")) || numberWithoutPlus.MatchString(p.Query.Get("address"))
}

type filterChip struct{ Name, Value, Label, RemovePath string }

// newFilterChip returns the chip for one of q's chipFilters. It shows a valid time in the zone of now.
func newFilterChip(q url.Values, name string, now time.Time) filterChip {
	value := q.Get(name)
	chip := filterChip{Name: name, Value: value, Label: name + ": " + value, RemovePath: linkWithParam(searchPath, q, name, "")}
	switch name {
	case "ended_since":
		if since, err := parseTime(name, value); err == nil {
			chip.Label = "Ended since " + newTimestamp(since, now).Minute()
		}
	case "ended":
		if start, end, err := parseEnded(value); err == nil {
			chip.Label = "Ended " + newTimestamp(start, now).Until(end)
		}
	}
	return chip
}

// pager holds the paths of the first and next pages, if they exist.
type pager struct{ Newest, Older string }

func newPager(path string, q url.Values, next string) (p pager) {
	if q.Get("cursor") != "" {
		p.Newest = linkWithParam(path, q, "cursor", "")
	}
	if next != "" {
		p.Older = linkWithParam(path, q, "cursor", next)
	}
	return p
}

// linkWithParam returns a link to the first page of results for q, with one parameter replaced.
func linkWithParam(path string, q url.Values, name, value string) string {
	params := []string{name, value}
	for other := range q {
		if other != name && other != "cursor" && other != "note" {
			params = append(params, other, q.Get(other))
		}
	}
	return link(path, params...)
}

// trimmedQuery returns the query parameters without the spaces that pasting often adds.
func (v *request) trimmedQuery() url.Values {
	q := v.URL.Query()
	for name := range q {
		q.Set(name, strings.TrimSpace(q.Get(name)))
	}
	return q
}

// filterWarnings describes the unknown names in any page's filter. An unknown channel, state or reason is an error instead.
func (d *Dashboard) filterWarnings(v *request) (sentences []string) {
	q := v.trimmedQuery()
	filter := &notifier.Filter{Type: q.Get("type"), Channel: notifier.Channel(q.Get("channel")), Account: q.Get("account")}
	for _, warning := range d.calls.FilterWarnings(v.who, filter) {
		sentences = append(sentences, formatSentence(warning))
	}
	return sentences
}

// showSearch lists matching notifications. An ID or a unique idempotency key opens its page.
func (d *Dashboard) showSearch(v *request) (result, error) {
	q := v.trimmedQuery()
	if to := pagePathForID(q.Get("q")); to != "" {
		return result{to: to}, nil
	}
	if q.Has(previousText) {
		return result{to: resubmittedPath(q)}, nil
	}
	body := d.newSearchPage(v, q)
	recipient, err := d.searchedRecipient(v, q, "q")
	if err != nil {
		return result{}, err
	}
	for _, name := range chipFilters {
		if q.Get(name) != "" {
			body.Chips = append(body.Chips, newFilterChip(q, name, v.now))
		}
	}
	filter, scope, err := parseFilter(q, v.now)
	filter.Recipient = recipient
	search := notifier.Search{Filter: filter, Possibly: notifier.Possibility(q.Get("possibly"))}
	var found matches
	if err == nil {
		found, err = d.searchNotifications(v, search, q.Get("cursor"))
	}
	if err != nil && calls.IsServerError(calls.PublicError(err).Code) {
		return result{}, err
	}
	body.Invalid = d.sectionError(v, err)
	keyed, err := d.findByKey(v, q)
	if err != nil {
		return result{}, err
	}
	if to := keyed.onlyPath(); to != "" && len(found.Notifications) == 0 {
		return result{to: to}, nil
	}
	body.Scope = scope
	body.Rows = d.notificationRows(v, keyed.prependTo(found.Notifications), search)
	body.Pager = newPager(searchPath, q, found.Next)
	if next, err := notifier.ParseID(found.Next); err == nil && len(body.Rows) < pageSize {
		body.StoppedAt = next.Time()
	}
	body.InvalidAddress = found.invalidAddress
	body.FanoutPath = keyed.fanoutPath
	return result{page: "search", title: searchTitle(search.Possibly), body: body}, nil
}

// newSearchPage returns the page without its results. It adds the default time range to q.
func (d *Dashboard) newSearchPage(v *request, q url.Values) *searchPage {
	p := &searchPage{Query: q, Types: d.allowedTypes(v.who), Ranges: searchRanges, ActiveFilters: describeFilters(q), DayZone: v.now.Location().String()}
	if q.Get("day") != "" {
		p.DayZone = dayZone(q)
	}
	p.HasQuery = len(q) > 0
	if !p.HasQuery {
		p.SamplePath = d.sampleRequestPath(v)
	}
	q.Set("within", cmp.Or(q.Get("within"), defaultRange(q)))
	return p
}

// defaultRange returns the time range of a query that has none. A search for a customer covers all retained
// notifications, as does the blank form that starts one.
func defaultRange(q url.Values) string {
	if len(q) == 0 || q.Get("q") != "" || q.Get("address") != "" {
		return anyTime
	}
	return "7d"
}

// pagePathForID returns the page of a notification, delivery or fan-out ID, or "" for other text.
func pagePathForID(text string) string {
	if id, err := notifier.ParseID(text); err == nil {
		return notificationPath + id.String()
	}
	if id, err := notifier.ParseDeliveryID(text); err == nil {
		return deliveryPath(id)
	}
	if fanout.ValidID(text) {
		return link(fanoutsPath, "id", text)
	}
	return ""
}

func deliveryPath(id notifier.DeliveryID) string {
	return notificationPath + id.Notification.String() + "#" + id.String()
}

// dayZone returns the time zone of a query's day. It ignores the browser's, so that a shared link lists the same day.
func dayZone(q url.Values) string { return cmp.Or(q.Get("zone"), "UTC") }

// parseFilter returns a query's filter, without the recipient, and a description of its time range.
// A day overrides a relative range.
func parseFilter(q url.Values, now time.Time) (f notifier.Filter, scope string, err error) {
	f = notifier.Filter{Type: q.Get("type"), Channel: notifier.Channel(q.Get("channel")), Account: q.Get("account"), State: notifier.State(q.Get("state")),
		Reason: notifier.Reason(q.Get("reason")), Address: q.Get("address"), Fanout: q.Get("fanout")}
	within, err := parsePeriod("within", q.Get("within"), searchRanges)
	scope = "Accepted in the " + strings.ToLower(within.Label)
	switch {
	case q.Get("day") != "":
		if f.Since, f.Until, err = parseDay(q.Get("day"), dayZone(q)); err != nil {
			return f, "", err
		}
		scope = "Accepted on " + f.Since.Format("2 Jan 2006") + " (" + dayZone(q) + ")"
	case err != nil:
		return f, "", err
	case within.Value == anyTime:
		f.Since, scope = epoch, "Accepted at any time"
	case within.length != calls.DefaultSearchRange:
		f.Since = now.Add(-within.length)
	case f.Fanout != "":
		scope = "Members of the fan-out"
	case q.Get("possibly") != "":
		scope = "Accepted or ended in the " + strings.ToLower(within.Label)
	default:
		scope += " or still pending" // the default range of a search
	}
	switch {
	case q.Get("ended") != "":
		// This is a group's "View all" link, which must select the same deliveries as group.filter.
		g := group{UnresolvedGroup: ledger.UnresolvedGroup{State: f.State}}
		f.Unreached = g.isUnreached()
		f.Unhandled = true
		f.EndedSince, f.EndedUntil, err = parseEnded(q.Get("ended"))
		if f.Since.Equal(epoch) {
			f.Until = f.EndedUntil // newer failures would use up the search's row limit
		}
		scope = "Unresolved, ended " + newTimestamp(f.EndedSince, now).Until(f.EndedUntil)
	case q.Get("ended_since") != "":
		f.EndedSince, err = parseTime("ended_since", q.Get("ended_since"))
		scope += ", ended since " + newTimestamp(f.EndedSince, now).Minute()
	}
	if err != nil {
		return f, "", err
	}
	return f, scope, nil
}

// parseEnded parses the hours of a group, which are either START/END or the start of one hour.
func parseEnded(text string) (start, end time.Time, err error) {
	first, last, isRange := strings.Cut(text, "/")
	start, err = parseTime("ended", first)
	if err != nil || !isRange {
		return start, start.Add(time.Hour), err
	}
	end, err = parseTime("ended", last)
	return start, end, err
}

func parseTime(field, text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, invalidFieldError(field, "must be a time such as 2026-01-31T09:00:00Z")
	}
	return t, nil
}
