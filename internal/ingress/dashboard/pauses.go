package dashboard

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// pauseListPath has a fragment, because a redirect without one keeps that of the form's page.
const pauseListPath = pausesPath + "#main"

const pausesNeedOperator = "Listing, creating or resuming pauses requires the operate scope"

// pausesPage shows the pauses, caps and faults that hold up deliveries or events.
type pausesPage struct {
	Problems []degradation
	Pauses   []notifier.Pause
	// Events is nil if the tenant has no event feed.
	Events                              *events.Status
	Caps                                []capRow
	PausesError, EventsError, CapsError string

	Form pauseForm
}

func (d *Dashboard) showPauses(v *request) (result, error) {
	if id := v.URL.Query().Get("id"); id != "" {
		if p, _ := d.findPause(v, id); isHolding(p) { // otherwise the list shows the error, or that the pause has ended
			return d.showHeld(v, p)
		}
	}
	feed := async(func() (*events.Status, error) { return d.eventStatus(v) })
	problems := selectConcerning(d.calls.Problems(v.who), v.who)
	body := &pausesPage{Problems: d.listDegradations(v, problems), Form: d.newPauseForm(v), PausesError: pausesNeedOperator + "."}
	var err error
	if v.who.May(calls.ManagePauses) {
		body.Pauses, err = d.calls.Pauses(v.Context(), v.who, false)
		body.PausesError = d.sectionError(v, err)
	}
	body.Caps, err = d.listCaps(v, "")
	body.CapsError = d.sectionError(v, err)
	body.Events, err = feed()
	body.EventsError = d.sectionError(v, err)
	return result{page: "pauses", title: "Pauses", body: body}, nil
}

func (d *Dashboard) eventStatus(v *request) (*events.Status, error) {
	switch status, err := d.cfg.Events.Status(v.Context(), v.who.Tenant); {
	case err == nil:
		return &status, nil
	case calls.PublicError(err).Code == notifier.CodeNotFound:
		return nil, nil
	default:
		return nil, err
	}
}

// pauseScope describes the deliveries that a pause applies to.
func pauseScope(p notifier.Pause) string {
	var parts []string
	if p.Type != "" {
		parts = append(parts, "type "+p.Type)
	}
	switch {
	case p.Account != "" && p.Channel != "":
		parts = append(parts, "account "+string(p.Channel)+"."+p.Account)
	case p.Account != "":
		parts = append(parts, "account "+p.Account+" on every channel")
	case p.Channel != "":
		parts = append(parts, "channel "+string(p.Channel))
	}
	if p.Order != "" {
		parts = append(parts, "order "+string(p.Order))
	}
	if len(parts) == 0 {
		parts = append(parts, "all deliveries")
	}
	tenants := "all tenants"
	if p.Tenant != "" {
		tenants = "tenant " + p.Tenant
	}
	return strings.Join(append(parts, tenants), ", ")
}

// resumeBlocker names the API key that can resume p. It returns "" if the caller's restrictions allow that.
func resumeBlocker(who *calls.Caller, p notifier.Pause) string {
	if who.RequirePause(&p) == nil {
		return ""
	}
	return "Only an operator whose API key covers all of its tenants and types can end this pause"
}

// submitPause creates or ends a pause.
func (d *Dashboard) submitPause(v *request, form url.Values) (result, error) {
	if id, ok := strings.CutPrefix(form.Get("form"), "cancel "); ok {
		return d.cancelHeld(v, id, form)
	}
	if id, ok := strings.CutPrefix(form.Get("form"), "resume "); ok {
		return d.resume(v, id, form)
	}
	p, err := parsePause(form, v.now)
	if err != nil {
		return result{}, err
	}
	active, _ := d.calls.Pauses(v.Context(), v.who, false) // a failed read must not prevent the pause
	if p, err = d.calls.Pause(v.Context(), v.who, p); err != nil {
		return result{}, err
	}
	if err := d.endDuplicatePauses(v, p); err != nil {
		d.reportError(v.Request, err) // sending is paused all the same
	}
	if slices.ContainsFunc(active, func(earlier notifier.Pause) bool { return earlier.ID == p.ID }) {
		return alreadyDone(pauseListPath, p.By+" has paused "+pauseScope(p)), nil
	}
	return confirmed(pauseListPath, "Paused: "+pauseScope(p)+"."), nil
}

// resume ends a pause, which releases the deliveries of a cap's pause.
func (d *Dashboard) resume(v *request, id string, form url.Values) (result, error) {
	before, err := d.findPause(v, id)
	if err != nil {
		return result{}, err
	}
	released := ""
	if isHolding(before) {
		if released, err = d.checkRelease(v, before, form); err != nil {
			return result{}, err
		}
	}
	p, err := d.calls.Resume(v.Context(), v.who, id, form.Get("why"), form.Get("force") == "yes")
	if err != nil {
		return result{}, err
	}
	wasActive := before != nil && before.EndedAt.IsZero()
	lostRace := p.Declined || p.EndedBy != v.who.Name
	if !wasActive || lostRace {
		return reportEndedPause(&p), nil
	}
	return confirmed(pauseListPath, released+d.describeResume(v, p)), nil
}

// reportEndedPause reports how a pause had ended before a form was submitted. p is nil if that is no longer known.
func reportEndedPause(p *notifier.Pause) result {
	switch {
	case p == nil || p.EndedBy == "":
		return alreadyDone(pauseListPath, "the pause had ended before")
	case p.Declined:
		return warned(pauseListPath, "Already cancelled: "+p.EndedBy+" had cancelled these deliveries, so nothing was changed.")
	case p.Cause == notifier.PauseCap:
		return warned(pauseListPath, "Already released: "+p.EndedBy+" had released these deliveries, so nothing was changed.")
	}
	return alreadyDone(pauseListPath, p.EndedBy+" had ended the pause before")
}

// endDuplicatePauses handles a form that was submitted twice around the turn of a minute, so that its two pauses end a
// minute apart. Every request keeps the pause that ends last, so concurrent requests on two nodes leave exactly one.
func (d *Dashboard) endDuplicatePauses(v *request, p notifier.Pause) error {
	if p.Until.IsZero() {
		return nil
	}
	active, err := d.calls.Pauses(v.Context(), v.who, false)
	if err != nil {
		return err
	}
	for _, earlier := range active {
		isRepeat := func(later notifier.Pause) bool {
			return isSameRequest(later, p) && later.Until.Equal(earlier.Until.Add(time.Minute))
		}
		if isSameRequest(earlier, p) && slices.ContainsFunc(active, isRepeat) {
			if _, err := d.calls.Resume(v.Context(), v.who, earlier.ID, "the form was submitted twice", false); err != nil {
				return err
			}
		}
	}
	return nil
}

func isSameRequest(a, b notifier.Pause) bool {
	return a.By == b.By && a.Why == b.Why && scopeOf(a) == scopeOf(b)
}

// scopeOf returns the fields that select a pause's deliveries.
func scopeOf(p notifier.Pause) [5]string {
	return [...]string{p.Tenant, p.Type, string(p.Channel), p.Account, string(p.Order)}
}

// compareScopes reports whether outer applies to some, and to all, of the deliveries that inner selects.
func compareScopes(outer, inner notifier.Pause) (some, all bool) {
	all = true
	for i, value := range scopeOf(outer) {
		selected := scopeOf(inner)[i]
		if value == "" || value == selected {
			continue
		}
		if selected != "" {
			return false, false
		}
		all = false
	}
	return true, all
}

// describeResume confirms the end of a pause, and names another that still holds its deliveries.
func (d *Dashboard) describeResume(v *request, ended notifier.Pause) string {
	resumed := "Resumed: " + pauseScope(ended) + "."
	active, err := d.calls.Pauses(v.Context(), v.who, false)
	if d.sectionError(v, err) != "" {
		return resumed + " Other pauses could not be read, and may still apply."
	}
	text := resumed
	for _, other := range active {
		some, all := compareScopes(other, ended)
		if all {
			return "The pause has ended, but another still holds these deliveries: " + pauseScope(other) + "."
		}
		if some {
			text = resumed + " Another pause still holds any that also match: " + pauseScope(other) + "."
		}
	}
	return text
}
