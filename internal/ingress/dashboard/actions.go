package dashboard

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// action is a way to handle a failed delivery, or a group of them.
type action struct {
	Value, Label string
	// done is the past participle for the confirmation.
	done           string
	resolves, sent bool
	Redrives       bool
}

var (
	resolveSent       = action{Value: "sent", Label: "Resolve as sent", done: "resolved as sent", resolves: true, sent: true}
	resolveNotSent    = action{Value: "not_sent", Label: "Resolve as not sent", done: "resolved as not sent", resolves: true}
	resolveAndRedrive = action{Value: "again", Label: "Resolve as not sent and redrive", done: "redriven", resolves: true, Redrives: true}
	redrive           = action{Value: "redrive", Label: "Redrive", done: "redriven", Redrives: true}
	dismiss           = action{Value: "dismiss", Label: "Dismiss (resolve as not sent)", done: "dismissed", resolves: true}

	allActions = []action{resolveSent, resolveNotSent, resolveAndRedrive, redrive, dismiss}
)

// actionPermission returns the permission that the action with the given value requires.
func actionPermission(value string) calls.Permission {
	if value == redrive.Value {
		return calls.Redrive
	}
	return calls.Resolve
}

func groupFormPermission(form url.Values) calls.Permission { return actionPermission(form.Get("act")) }

func notificationFormPermission(form url.Values) calls.Permission {
	name, _, _ := strings.Cut(form.Get("form"), " ")
	switch name {
	case "cancel":
		return calls.Cancel
	case "resend", "retry":
		return calls.Redrive
	}
	return actionPermission(name)
}

var redriveExpiries = []period{{Value: "1h", length: time.Hour}, {Value: "24h", length: 24 * time.Hour}}

// availableActions returns the actions that the server would accept for d. If d failed but cannot be redriven, blocker
// explains why. bulk is true if the actions apply to a group.
func availableActions(n *notifier.Notification, d *notifier.DeliveryState, details admin.Details, bulk bool) (actions []action, blocker string) {
	offer := func(a action, allowed bool) {
		if allowed {
			actions = append(actions, a)
		}
	}
	canResolve := func(sent bool) bool {
		s := ledger.ActionTarget{State: d.State, Reason: d.Reason, Maybe: d.PossibleEffects, Confirmed: d.Arrived(), Bounces: d.Bounces()}
		_, err := s.Resolve(&notifier.Resolution{Sent: sent, Force: true}, time.Time{})
		return err == nil && !reach.Has(d, notifier.ActNotSent) && !reach.Has(d, notifier.ActSent)
	}
	failed := d.Redrivable(notifier.OrderSendFirst)
	if failed {
		blocker = redriveBlocker(n, d, details, bulk)
	}
	inDoubt := d.State == notifier.StateUnknown || failed && !d.Redrivable(n.Order)
	// Most deliveries of a dead or expired group did not arrive, so those that did are resolved one at a time.
	offer(resolveSent, canResolve(true) && (!bulk || d.State == notifier.StateUnknown))
	offer(resolveNotSent, canResolve(false) && inDoubt)
	offer(resolveAndRedrive, canResolve(false) && inDoubt && failed && blocker == "")
	offer(redrive, d.Redrivable(n.Order) && blocker == "")
	offer(dismiss, canResolve(false) && !inDoubt)
	if d.Reason == notifier.ReasonGaveUp {
		blocker = "" // an unused hop is no failure, so it needs no explanation
	}
	return actions, blocker
}

// hasBounced reports whether the receipts of a finished delivery show that its message failed.
func hasBounced(d *notifier.DeliveryState) bool {
	return d.State.Finished() && len(d.Receipts) > 0 && !d.Arrived()
}

// redriveBlocker explains why the server would reject or suppress a redrive of d even after a resolution.
// It returns "" if there is no such cause.
func redriveBlocker(n *notifier.Notification, d *notifier.DeliveryState, details admin.Details, bulk bool) string {
	switch {
	case details.ContentRemoved || isErased(n):
		return "the content has been removed"
	case details.BlockedBy != "":
		return "the suppression " + details.BlockedBy + " is still active"
	}
	if err := reach.CheckRedrive(n.Order, n.Deliveries, int(d.ID.Ordinal), bulk); err != nil {
		return calls.PublicError(err).Message
	}
	return ""
}

// parseAction returns the action with the given value, and its parameters from a form.
func parseAction(value string, form url.Values, now time.Time) (action, *calls.ActionParams, error) {
	for _, a := range allActions {
		if a.Value != value {
			continue
		}
		params := &calls.ActionParams{Why: form.Get("why"), Force: form.Get("force") != "", IfRevision: parseRevision(form)}
		if a.resolves {
			params.Sent, params.Redrive = &a.sent, a.Redrives
		}
		if a.Redrives && form.Get("expires") != "" {
			expiry, err := parsePeriod("expires", form.Get("expires"), redriveExpiries)
			if err != nil {
				return a, nil, err
			}
			params.ExpiresAt = now.Add(expiry.length).UTC()
		}
		return a, params, calls.CheckWhy(params.Why)
	}
	return action{}, nil, invalidFieldError("", "Choose an action.")
}

// submitNotification cancels a notification, or resolves, redrives, retries or resends one of its deliveries.
func (d *Dashboard) submitNotification(v *request, form url.Values) (result, error) {
	name, id, _ := strings.Cut(form.Get("form"), " ")
	switch name {
	case "cancel":
		return d.cancelNotification(v, form.Get("why"))
	case "resend":
		return d.resendDelivery(v, id, form)
	case "retry":
		return d.retryAddress(v, id, form.Get("why"))
	case "resolve":
		name = form.Get("found")
	}
	a, params, err := parseAction(name, form, v.now)
	if err != nil {
		return result{}, err
	}
	already, err := d.applyAction(v, id, a, params)
	to := notificationPath + url.PathEscape(v.rest)
	if already {
		return alreadyDone(to, "the delivery had been "+a.done+" before"), err
	}
	return confirmed(to, "Delivery "+a.done+"."), err
}

// applyAction applies an action to one delivery. already is true if an earlier request has done so.
func (d *Dashboard) applyAction(v *request, id string, a action, params *calls.ActionParams) (already bool, err error) {
	if !a.resolves {
		_, already, err = d.calls.Redrive(v.Context(), v.who, id, params)
		return already, err
	}
	resolved, err := d.calls.Resolve(v.Context(), v.who, id, params)
	if a.Redrives {
		return resolved.AlreadyRedriven, err
	}
	return resolved.Already, err
}

func (d *Dashboard) cancelNotification(v *request, why string) (result, error) {
	before, err := d.calls.Notification(v.Context(), v.who, v.rest)
	if err != nil {
		return result{}, err
	}
	after, err := d.calls.Cancel(v.Context(), v.who, v.rest, &calls.ActionParams{Why: why})
	if err != nil {
		return result{}, err
	}
	to := notificationPath + after.ID.String()
	earlier := calls.NewCancelResult(before, false).Cancelled
	now := d.calls.DescribeCancel(v.Context(), v.who, after, false)
	cancelled := now.Cancelled - earlier
	switch {
	case cancelled > 0 && now.Replaced > 0:
		return warned(to, "Cancelled. This notification replaced an earlier version, which will not be sent either."), nil
	case cancelled > 0:
		return confirmed(to, fmt.Sprintf("Cancelled %d of %s.", cancelled, formatDeliveryCount(int64(len(after.Deliveries)), ""))), nil
	case earlier > 0:
		return alreadyDone(to, "the notification had been cancelled before"), nil
	}
	return warned(to, "Too late to cancel: all deliveries are in flight or finished."), nil
}
