package dashboard

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/text/phrase"
)

const heldExamples = 5

// heldPage shows what a frequency cap has paused, so that an operator can cancel or release it.
type heldPage struct {
	*notifier.Pause
	// Caps holds the use of the type's caps that pause.
	Caps []capRow
	// Waiting is a lower bound if More is true.
	Waiting  int64
	More     bool
	Shown    shownSet
	Examples []notificationRow
	// Fanouts holds the fan-outs among the newest waiting notifications.
	Fanouts []*fanout.Fanout
	// Error explains why the deliveries are not shown. MayCancel is false if the caller cannot access them.
	Error     string
	MayCancel bool
	// ReleaseBlocker is empty if the caller may release the deliveries.
	ReleaseBlocker string
}

// capRow is the use of a country or tenant cap.
type capRow struct {
	notifier.CapUsage
	Used, Limit int64
	// SentPath lists the type's deliveries that were sent in the cap's window.
	SentPath string
}

// ChannelNames lists the channels that share the counter.
func (c capRow) ChannelNames() string { return phrase.List(c.Channels) }

// Length formats the cap's window.
func (c capRow) Length() string {
	window, _ := time.ParseDuration(c.Window)
	return formatDuration(window)
}

// listCaps returns the use of the country and tenant caps of a type, or of all types.
func (d *Dashboard) listCaps(v *request, typ string) (rows []capRow, err error) {
	usage, err := d.calls.CapUsage(v.Context(), v.who, notifier.CapQuery{Type: typ})
	for _, u := range usage {
		window, _ := time.ParseDuration(u.Window)
		rows = append(rows, capRow{u, int64(*u.Count), int64(u.Limit), figurePath("state", sentStates, typ, v.now.Add(-window))})
	}
	return rows, err
}

// findPause returns an active pause, or else an ended one. It returns nil if the caller cannot list the pause.
func (d *Dashboard) findPause(v *request, id string) (*notifier.Pause, error) {
	if !v.who.May(calls.ManagePauses) {
		return nil, nil
	}
	for _, ended := range []bool{false, true} {
		all, err := d.calls.Pauses(v.Context(), v.who, ended)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(all, func(p notifier.Pause) bool { return p.ID == id }); i >= 0 {
			return &all[i], nil
		}
	}
	return nil, nil
}

// isHolding reports whether p is an active pause that a cap has created. p may be nil.
func isHolding(p *notifier.Pause) bool {
	return p != nil && p.Cause == notifier.PauseCap && p.EndedAt.IsZero()
}

// checkHeldAccess returns an error unless the caller may read and cancel the deliveries of a cap's pause.
func (d *Dashboard) checkHeldAccess(v *request, p *notifier.Pause) error {
	switch {
	case p.Tenant != v.who.Tenant:
		return &notifier.Error{Code: notifier.CodeForbidden, Message: fmt.Sprintf("To see or cancel these deliveries, sign in with an API key of the tenant %s.", p.Tenant)}
	}
	return v.who.RequireType(p.Type)
}

func (d *Dashboard) showHeld(v *request, p *notifier.Pause) (result, error) {
	body := &heldPage{Pause: p, ReleaseBlocker: resumeBlocker(v.who, *p)}
	err := d.checkHeldAccess(v, p)
	if body.MayCancel = err == nil; body.MayCancel {
		caps, _ := d.listCaps(v, p.Type) // the pause itself names the cap and its limit
		body.Caps = slices.DeleteFunc(caps, func(c capRow) bool { return c.Then != notifier.CapPause })
		err = d.loadHeld(v, body)
	}
	body.Error = d.sectionError(v, err)
	return result{page: "held", title: "Paused by a cap: " + p.Type, body: body}, nil
}

func (d *Dashboard) loadHeld(v *request, body *heldPage) error {
	filter := notifier.Filter{Type: body.Type, Reason: notifier.ReasonPaused}
	found, err := d.searchNotifications(v, notifier.Search{Filter: filter}, "")
	if err != nil {
		return err
	}
	body.Examples = d.notificationRows(v, found.Notifications[:min(len(found.Notifications), heldExamples)], notifier.Search{Filter: filter})
	seen := map[string]bool{"": true}
	for _, n := range found.Notifications {
		if id := fanoutOf(n.Key); !seen[id] {
			seen[id] = true
			f, err := d.calls.Fanouts.Find(v.Context(), v.who.Tenant, id)
			if err != nil {
				return err
			}
			if f != nil && f.Type == n.Type {
				body.Fanouts = append(body.Fanouts, f)
			}
		}
	}
	count, err := d.cfg.Inspector.CountHeld(v.Context(), body.Pause)
	body.Waiting, body.More = int64(count.Deliveries), count.More
	body.Shown = newShownSet(count, v.now)
	return err
}

// cancelHeld cancels the deliveries of a cap's pause, which ends when none remain.
func (d *Dashboard) cancelHeld(v *request, id string, form url.Values) (result, error) {
	p, err := d.findPause(v, id)
	if !isHolding(p) {
		return reportEndedPause(p), err
	}
	shown, err := parseShownSet(form)
	if err := cmp.Or(d.checkHeldAccess(v, p), v.who.Require(calls.Cancel), calls.CheckWhy(form.Get("why")), err); err != nil {
		return result{}, err
	}
	if err := shown.check(form, func() (admin.Count, error) { return d.cfg.Inspector.CountHeld(v.Context(), p) }); err != nil {
		return result{}, err
	}
	acted, err := d.cfg.Inspector.CancelHeld(v.Context(), p, v.URL.Query().Get("cursor"),
		notifier.Cancellation{Reason: notifier.ReasonOperator, By: v.who.Name, Why: form.Get("why")})
	if err != nil {
		return result{}, err
	}
	text := describeCancelledHeld(acted.Done, shown.countVanished(&acted), p.Type)
	if acted.Replaced > 0 {
		text += " " + formatCount(int64(acted.Replaced)) + " of these replaced earlier versions, which will not be sent."
	}
	if acted.Next != "" {
		return warned(link(pausesPath, "id", id, "cursor", acted.Next), text+" More deliveries remain: submit the form again."), nil
	}
	if ended, _ := d.findPause(v, id); ended != nil && !ended.Declined {
		return warned(pauseListPath, text+" Meanwhile, "+ended.EndedBy+" released the pause, so others may have been sent."), nil
	}
	return confirmed(pauseListPath, text+" The pause has ended. While the cap is full, the next delivery pauses the type again."), nil
}

// checkRelease returns an error if the pause holds deliveries that the form's page did not show. Otherwise it returns a
// sentence with their number, or "" if the caller may not count them.
func (d *Dashboard) checkRelease(v *request, p *notifier.Pause, form url.Values) (string, error) {
	if d.checkHeldAccess(v, p) != nil {
		return "", nil
	}
	shown, err := parseShownSet(form)
	if err != nil {
		return "", err
	}
	count, countErr := d.cfg.Inspector.CountHeld(v.Context(), p)
	if err := shown.check(form, func() (admin.Count, error) { return count, countErr }); err != nil || countErr != nil {
		return "", err
	}
	text := formatDeliveryCount(int64(count.Deliveries), p.Type) + " released. "
	if count.More {
		return "Over " + text, nil
	}
	return text, nil
}

// describeCancelledHeld reports the deliveries that a request has cancelled, and those that no longer waited. An earlier
// request is only one cause: held deliveries expire, and workers cancel the members of a cancelled fan-out.
func describeCancelledHeld(done, vanished int, typ string) string {
	const ended = " had already been cancelled or had expired."
	if done == 0 && vanished > 0 {
		return formatDeliveryCount(int64(vanished), typ) + ended
	}
	text := formatDeliveryCount(int64(done), typ) + " cancelled."
	if vanished > 0 {
		text += " " + formatCount(int64(vanished)) + " more" + ended
	}
	return text
}
