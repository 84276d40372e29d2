package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// groupPage shows a group's newest notifications and the actions that apply to any of them.
type groupPage struct {
	group
	Rows    []notificationRow
	Actions []action
	// RedriveBlocker explains why a delivery cannot be redriven, if none can.
	RedriveBlocker string
	// Each flag is true if it holds for at least one delivery in the group.
	Redrivable, MayHaveArrived, Expired, NeedsForce bool
	// HasExpiredSignIn makes a redrive keep each notification's expiry by default, so that it sends only valid codes.
	HasExpiredSignIn bool
}

// NextStep returns the advice for the group's reason.
func (p *groupPage) NextStep() string {
	step := explainOn(p.Channel, p.Reason).nextStep
	switch {
	case p.Reason == notifier.ReasonSuppression:
		step += ". Remove an opt-out only at the recipient's request"
	case p.HasExpiredSignIn:
		step = replaceRedrive(step, requestNewSignIn)
	}
	return formatSentence(step)
}

// SuggestsPause reports whether the group may show a fault of the whole type, unlike bounces or a single failure.
func (p *groupPage) SuggestsPause() bool { return severityOf(p.ToSettle) == unresolved && p.Count > 1 }

func (d *Dashboard) showGroup(v *request, g group) (result, error) {
	filter := g.filter()
	search := notifier.Search{Filter: *filter, Limit: pageSize}
	found, err := d.desk.SearchAnyReason(v.Context(), v.who, "", search)
	for err == nil && len(found.Notifications) == 0 && found.Next != "" { // the search stopped at its row limit
		found, err = d.desk.SearchAnyReason(v.Context(), v.who, found.Next, search)
	}
	if err != nil {
		return result{}, err
	}
	ctx, cancel := context.WithTimeout(v.Context(), contentTimeout)
	defer cancel()
	body := &groupPage{group: g, Rows: d.notificationRows(v, found.Notifications, search),
		NeedsForce: g.State == notifier.StateUnknown && v.now.Before(g.End().Add(ledger.SettleAfter))}
	rewinds := d.loadRewinds(ctx, v, found.Notifications)
	var available []action
	for _, n := range found.Notifications {
		for i := range n.Deliveries {
			delivery := &n.Deliveries[i]
			if !filter.Picks(delivery) {
				continue
			}
			var details admin.Details
			if !body.Redrivable && !g.IsMerged() { // one redrivable delivery is enough to offer the action
				details = d.loadDetails(ctx, v, delivery)
			}
			actions, blocker := availableActions(n, delivery, details, true)
			if !body.Redrivable && !g.IsMerged() {
				body.Redrivable, body.RedriveBlocker = blocker == "", blocker
			}
			body.Expired, body.MayHaveArrived = body.Expired || isExpired(n, v.now), body.MayHaveArrived || delivery.PossibleEffects > 0
			if newRewind(n, delivery, rewinds).hidesArrival(delivery) {
				body.MayHaveArrived = true
			}
			available = append(available, actions...)
		}
	}
	body.HasExpiredSignIn = body.Expired && requests.IsSignIn(d.policy(g.Type))
	body.Actions = slices.DeleteFunc(slices.Clone(allActions), func(a action) bool {
		return !slices.Contains(available, a) || !v.who.May(actionPermission(a.Value))
	})
	if g.IsMerged() {
		body.Actions = slices.DeleteFunc(body.Actions, func(a action) bool { return a.Redrives })
	}
	return result{page: "group", title: g.Title(), body: body}, nil
}

// loadRewinds returns the ledger_rewound pauses that can affect any of the notifications, which are sorted newest first.
func (d *Dashboard) loadRewinds(ctx context.Context, v *request, notifications []*notifier.Notification) []notifier.Pause {
	for _, n := range slices.Backward(notifications) {
		if len(n.Deliveries) > 0 {
			return d.loadDetails(ctx, v, &n.Deliveries[0]).Rewinds
		}
	}
	return nil
}

// submitGroup applies an action to a group in one bulk call, which may time out before it is complete.
func (d *Dashboard) submitGroup(v *request, form url.Values) (result, error) {
	g, err := parseGroupID(form.Get("form"))
	if err != nil {
		return result{}, err
	}
	a, params, err := parseAction(form.Get("act"), form, v.now)
	if err != nil {
		return result{}, err
	}
	if a.Redrives && g.IsMerged() {
		return result{}, invalidFieldError("", "This group spans several hours. Redrive one hour at a time.")
	}
	if params.Why == "" {
		return result{}, invalidFieldError("why", "is required, and is stored with each delivery")
	}
	// The cutoff is the time at which the form was rendered, so submitting it twice selects
	// the same deliveries.
	if cutoff := form.Get("include_redrives_before"); cutoff != "" && a.Redrives {
		if params.IncludeRedrivesBefore, err = time.Parse(time.RFC3339, cutoff); err != nil {
			return result{}, invalidFieldError("", "The form is invalid. Reload the page.")
		}
	}
	params.Filter, params.Everyone = g.filter(), true
	apply := d.desk.RedriveAll
	if a.resolves {
		apply = d.desk.ResolveAll
	}
	acted, err := apply(v.Context(), v.who, params)
	// Redirect to the group's page, which shows the list of groups if this one is now empty.
	return result{to: link(attentionPath, "group", g.ID()), flash: describeBulkResult(g, a, &acted, form)}, err
}

func describeBulkResult(g group, a action, acted *notifier.Acted, form url.Values) string {
	done := acted.Done
	earlier := acted.Already + countVanished(form, acted)
	if a == resolveAndRedrive {
		done = acted.Redriven
		earlier = max(0, acted.Done+acted.Already-acted.Redriven-acted.Refused) + countVanished(form, acted)
	}
	text := describeDone(done, earlier, g.Type, a.done)
	if done == 0 && earlier == 0 && acted.Refused == 0 {
		text = "Nothing was left to do."
	}
	if len(acted.Refusals) > 0 {
		text += fmt.Sprintf(" %s rejected: %s.", formatCount(int64(acted.Refused)), acted.Refusals[0].Detail)
	}
	if a == resolveAndRedrive && acted.Refused > 0 && acted.Done > acted.Redriven {
		text += fmt.Sprintf(" %s resolved as not sent.", formatCount(int64(acted.Done)))
	}
	if acted.Skipped > 0 {
		text += fmt.Sprintf(" %s skipped because an earlier redrive created them.", formatCount(int64(acted.Skipped)))
	}
	if acted.Next != "" {
		text += " More deliveries remain: submit the form again."
	}
	return text
}

// countVanished returns how many of the deliveries that a form's page counted were gone when its bulk action looked for
// them. After a double click, the browser shows only the second response, whose action finds few or none.
func countVanished(form url.Values, acted *notifier.Acted) int {
	shown, err := strconv.Atoi(form.Get("shown"))
	if err != nil || acted.Next != "" {
		return 0
	}
	return max(0, shown-acted.Done-acted.Already-acted.Refused-acted.Skipped)
}

// describeDone reports the deliveries that a bulk action has changed, and those that an earlier request had handled.
func describeDone(done, earlier int, typ, participle string) string {
	if done == 0 && earlier > 0 {
		return "Already done: an earlier request handled " + formatDeliveryCount(int64(earlier), typ) + "."
	}
	text := formatDeliveryCount(int64(done), typ) + " " + participle + "."
	if earlier > 0 {
		text += " An earlier request handled " + formatCount(int64(earlier)) + " more."
	}
	return text
}
