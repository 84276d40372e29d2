package dashboard

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const groupsPerPage = 25

// Counting the unresolved deliveries takes seconds if many deliveries have failed, so it can outlast the page that
// started it.
const (
	countTimeout = time.Minute
	// overviewCountWait and attentionCountWait limit how long each page waits for the count.
	overviewCountWait  = 500 * time.Millisecond
	attentionCountWait = 10 * time.Second

	stillCounting = "Unresolved deliveries are still being counted"
)

// group holds the unresolved deliveries that ended in the same way within one hour or, if it is merged, within several.
type group struct {
	ledger.UnresolvedGroup
	// until is the end of a merged group's last hour, and otherwise zero.
	until time.Time
}

// IsMerged reports whether the group spans several hours. It then cannot be redriven, because its older messages may be
// out of date.
func (g group) IsMerged() bool { return !g.until.IsZero() }

// Title describes the group in a sentence.
func (g group) Title() string {
	title := formatDeliveryCount(g.Count, g.Type) + " " + g.describeOutcome()
	if g.More {
		return "At least " + title
	}
	return title
}

// describeOutcome returns the predicate of a sentence about the group's deliveries.
func (g group) describeOutcome() string {
	were := plural(g.Count, "was", "were")
	switch {
	case g.Reason == notifier.ReasonCapped:
		return were + " stopped by a frequency cap, with no confirmed arrival"
	case g.Reason == notifier.ReasonNotAllowed:
		return were + " blocked by the allowlist"
	case g.Reason == notifier.ReasonInvalidAddress:
		return "had an invalid address"
	case g.State == notifier.StateSuppressed:
		return were + " suppressed, with no confirmed arrival"
	case g.State == notifier.StateExpired:
		return "expired with no confirmed arrival"
	case g.isUnreached():
		return "failed with no confirmed arrival"
	case g.State == notifier.StateDead:
		return "ran out of attempts"
	}
	return plural(g.Count, "has", "have") + " an unknown outcome"
}

// isUnreached reports whether the group's state is listed only for notifications that reached nobody.
func (g group) isUnreached() bool {
	return g.State == notifier.StateRejected || g.State == notifier.StateExpired || g.State == notifier.StateSuppressed
}

// End returns the end of the group's last hour.
func (g group) End() time.Time { return cmp.Or(g.until, g.Hour.Add(time.Hour)) }

// ID identifies the group in URLs and forms.
func (g group) ID() string {
	id := url.Values{"type": {g.Type}, "channel": {string(g.Channel)}, "account": {g.Account}, "state": {string(g.State)},
		"reason": {string(g.Reason)}, "hour": {g.Hour.UTC().Format(time.RFC3339)}}
	if g.IsMerged() {
		id.Set("until", g.until.UTC().Format(time.RFC3339))
	}
	return id.Encode()
}

// SearchPath returns the search for the group's notifications.
func (g group) SearchPath() string {
	ended := g.Hour.UTC().Format(time.RFC3339)
	if g.IsMerged() {
		ended += "/" + g.until.UTC().Format(time.RFC3339)
	}
	return link(searchPath, "type", g.Type, "channel", string(g.Channel), "account", g.Account, "state", string(g.State),
		"reason", reasonFilter(g.Reason), "within", anyTime, "ended", ended)
}

// filter selects exactly the group's deliveries.
func (g group) filter() *notifier.Filter {
	return &notifier.Filter{Type: g.Type, Channel: g.Channel, Account: g.Account, State: g.State, Reason: g.Reason,
		Since: epoch, Until: g.End(), EndedSince: g.Hour, EndedUntil: g.End(), Unhandled: true, Unreached: g.isUnreached()}
}

func parseGroupID(id string) (g group, err error) {
	q, err := url.ParseQuery(id)
	if err == nil {
		g.Hour, err = time.Parse(time.RFC3339, q.Get("hour"))
	}
	if err == nil && q.Has("until") {
		g.until, err = time.Parse(time.RFC3339, q.Get("until"))
	}
	g.Type, g.Channel, g.Account = q.Get("type"), notifier.Channel(q.Get("channel")), q.Get("account")
	g.State, g.Reason = notifier.State(q.Get("state")), notifier.Reason(q.Get("reason"))
	if err != nil || g.Type == "" || g.State != notifier.StateUnknown && g.State != notifier.StateDead && !g.isUnreached() {
		return g, invalidFieldError("", "The form does not identify a group. Reload the page.")
	}
	return g, nil
}

// listGroups returns the groups of the types that the caller may access. It returns errStillRunning if counting them
// takes longer than wait.
func (d *Dashboard) listGroups(v *request, wait time.Duration, reader readerKind) (admin.UnresolvedGroups, error) {
	found, err := d.unresolved.getUntil(v.Context(), time.After(wait), reader, v.who.Tenant, func(ctx context.Context) (admin.UnresolvedGroups, error) {
		return d.cfg.Inspector.SearchUnresolved(ctx, v.who.Tenant)
	})
	if err != nil {
		return admin.UnresolvedGroups{}, err
	}
	found.Groups = slices.DeleteFunc(slices.Clone(found.Groups), func(g ledger.UnresolvedGroup) bool { return v.who.RequireType(g.Type) != nil })
	return found, nil
}

// compareUrgency sorts by severity, and then by guarantee.
func (d *Dashboard) compareUrgency(a, b ledger.UnresolvedGroup) int {
	return cmp.Or(cmp.Compare(severityOf(a), severityOf(b)), d.compareGuarantees(a.Type, b.Type))
}

// compareGuarantees sorts send_first types first, because their messages must arrive.
func (d *Dashboard) compareGuarantees(a, b string) int {
	rank := func(typ string) int {
		if p := d.policy(typ); p != nil && p.Order == notifier.OrderSendFirst {
			return 0
		}
		return 1
	}
	return cmp.Compare(rank(a), rank(b))
}

type attentionPage struct {
	Type, Error string
	Groups      []group
	Pager       pager
	// StoppedAt is set if notifications that were accepted earlier may be missing.
	StoppedAt time.Time
}

// ExpiredPath returns the search for expired notifications, which includes the claim_first ones that the page omits.
func (p *attentionPage) ExpiredPath() string {
	return link(searchPath, "type", p.Type, "state", string(notifier.StateExpired), "within", anyTime)
}

// FailedPath returns a search that, unlike the page, can be continued beyond StoppedAt.
func (p *attentionPage) FailedPath() string {
	states := failedStates + "," + string(notifier.StateUnknown+","+notifier.StateSuppressed)
	return link(searchPath, "type", p.Type, "state", states, "within", anyTime)
}

// showAttention lists the groups, by urgency and then newest first, or shows one of them.
func (d *Dashboard) showAttention(v *request) (result, error) {
	q := v.URL.Query()
	unresolved, err := d.listGroups(v, attentionCountWait, activeReader)
	body := &attentionPage{Type: q.Get("type"), StoppedAt: unresolved.StoppedAt}
	if errors.Is(err, errStillRunning) {
		body.Error = stillCounting + "."
	} else {
		body.Error = d.sectionError(v, err)
	}
	groups := hourlyGroups(unresolved.Groups)
	if g, found := findGroup(groups, q.Get("group")); found {
		return d.showGroup(v, g)
	}
	if q.Get("by") != "hour" {
		groups = mergeRoutine(groups)
	}
	for _, g := range groups {
		if body.Type == "" || g.Type == body.Type {
			body.Groups = append(body.Groups, g)
		}
	}
	slices.SortStableFunc(body.Groups, func(a, b group) int {
		return cmp.Or(d.compareUrgency(a.UnresolvedGroup, b.UnresolvedGroup), b.End().Compare(a.End()), cmp.Compare(b.Count, a.Count))
	})
	start, err := strconv.Atoi(q.Get("cursor"))
	if err != nil || start < 0 || start >= len(body.Groups) {
		start = 0 // the list may have shrunk since the previous page
	}
	next := ""
	if body.Groups = body.Groups[start:]; len(body.Groups) > groupsPerPage {
		body.Groups, next = body.Groups[:groupsPerPage], strconv.Itoa(start+groupsPerPage)
	}
	body.Pager = newPager(attentionPath, q, next)
	return result{page: "attention", title: "Needs attention", body: body}, nil
}
