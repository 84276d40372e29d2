package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// groupPage shows a group's newest notifications and the actions that apply to any of them.
type groupPage struct {
	group
	Shown   shownSet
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
func (p *groupPage) SuggestsPause() bool {
	return severityOf(p.UnresolvedGroup) == unresolved && p.Count > 1
}

func (d *Dashboard) showGroup(v *request, g group) (result, error) {
	// g.Count comes from a cache, so it may omit deliveries that an action would change.
	count, err := d.cfg.Inspector.CountSelected(v.Context(), v.who.Tenant, *g.filter())
	if err != nil {
		return result{}, err
	}
	if !count.More || int64(count.Deliveries) > g.Count {
		g.Count = int64(count.Deliveries)
	}
	g.More = count.More
	shown := newShownSet(count, v.now)
	filter := g.filterShown(shown)
	search := notifier.Search{Filter: *filter, Limit: pageSize}
	found, err := d.searchUntilFound(v, search)
	if err != nil {
		return result{}, err
	}
	ctx, cancel := context.WithTimeout(v.Context(), contentTimeout)
	defer cancel()
	body := &groupPage{group: g, Shown: shown, Rows: d.notificationRows(v, found.Notifications, search),
		NeedsForce: g.State == notifier.StateUnknown && v.now.Before(g.End().Add(ledger.ResolveAfter))}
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

// filterShown selects the group's deliveries, without those that ended after its page was loaded.
func (g group) filterShown(shown shownSet) *notifier.Filter {
	f := g.filter()
	if shown.Until.Before(f.EndedUntil) {
		f.EndedUntil = shown.Until
	}
	return f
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
	shown, err := parseShownSet(form)
	if err != nil {
		return result{}, err
	}
	params.Filter, params.Everyone = g.filterShown(shown), true
	if err := cmp.Or(v.who.RequireType(g.Type), calls.CheckFilter(params.Filter)); err != nil {
		return result{}, err
	}
	err = shown.check(form, func() (admin.Count, error) {
		return d.cfg.Inspector.CountSelected(v.Context(), v.who.Tenant, *params.Filter)
	})
	if err != nil {
		return result{}, err
	}
	apply := d.calls.RedriveAll
	if a.resolves {
		apply = d.calls.ResolveAll
	}
	acted, err := apply(v.Context(), v.who, params)
	if err != nil {
		return result{}, err
	}
	text := describeBulkResult(g, a, &acted, shown)
	changed := acted.Done+acted.Redriven > 0
	if !changed && acted.Refused > 0 {
		return result{}, &notifier.Error{Code: notifier.CodeStateConflict, Message: text}
	}
	text += d.describeLaterFailures(v, g, shown)
	// Redirect to the group's page, which shows the list of groups if this one is now empty.
	to := link(attentionPath, "group", g.ID())
	if !changed || acted.Refused+acted.Skipped > 0 || acted.Next != "" {
		return warned(to, text), nil
	}
	return confirmed(to, text), nil
}

// describeLaterFailures returns a sentence about the deliveries that joined a group after its page was loaded, or "".
func (d *Dashboard) describeLaterFailures(v *request, g group, shown shownSet) string {
	later := g.filter()
	later.EndedSince = shown.Until
	count, err := d.cfg.Inspector.CountSelected(v.Context(), v.who.Tenant, *later)
	if d.sectionError(v, err) != "" || count.Deliveries == 0 {
		return ""
	}
	n := int64(count.Deliveries)
	return fmt.Sprintf(" %s more failed after the page was loaded, and %s not changed.", formatCount(n), plural(n, "was", "were"))
}

func describeBulkResult(g group, a action, acted *notifier.Acted, shown shownSet) string {
	done := acted.Done
	earlier := acted.Already + shown.countVanished(acted)
	if a == resolveAndRedrive {
		done = acted.Redriven
		earlier = max(0, acted.Done+acted.Already-acted.Redriven-acted.Refused) + shown.countVanished(acted)
	}
	text := describeDone(done, earlier, g.Type, a.done)
	if done == 0 && earlier == 0 && acted.Refused == 0 {
		text = "Nothing was left to do."
	}
	if len(acted.Refusals) > 0 {
		text += fmt.Sprintf(" %s rejected: %s.", formatCount(int64(acted.Refused)), nameControls(acted.Refusals[0].Detail))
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

// describeDone reports the deliveries that a bulk action has changed, and those that an earlier request had handled.
func describeDone(done, earlier int, typ, participle string) string {
	if done == 0 && earlier > 0 {
		return alreadyDonePrefix + "an earlier request handled " + formatDeliveryCount(int64(earlier), typ) + "."
	}
	text := formatDeliveryCount(int64(done), typ) + " " + participle + "."
	if earlier > 0 {
		text += " An earlier request handled " + formatCount(int64(earlier)) + " more."
	}
	return text
}
