package dashboard

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// settlePage is what a person may do something about.
type settlePage struct {
	// Untold says why there are no groups.
	Untold string
	Type   string
	Groups []groupRow
	// RenderedAt is the cutoff for including earlier redrives. It is part of the form, so
	// submitting the form twice selects the same deliveries.
	RenderedAt string
}

// groupRow is what ended so within an hour: an outage is one row.
type groupRow struct {
	notifier.ToSettle
	// Name is that of the group's form.
	Name, Count, Why, Tone string
	From, To, Oldest       timestamp
	// Find leads to the notifications.
	Find string
	// Acts are what can be done about all of them.
	Acts []groupAct
	// Early says that the provider may still answer about some.
	Early bool
}

// settle lists the groups: first what may have arrived, then by number.
func (d *Dashboard) settle(v *request) (result, error) {
	body := &settlePage{Type: v.URL.Query().Get("type"), RenderedAt: v.now.UTC().Format(time.RFC3339)}
	out := result{page: "settle", title: "To settle", body: body}
	if d.cfg.Settler == nil {
		body.Untold = "This ledger cannot tell what waits for a person. Find lists what ended unknown or dead."
		return out, nil
	}
	groups, err := d.groups(v)
	if err != nil {
		body.Untold = d.untold(v, err)
		return out, nil
	}
	for _, g := range groups {
		if v.who.MayType(g.Type) != nil || body.Type != "" && g.Type != body.Type {
			continue
		}
		body.Groups = append(body.Groups, d.groupRow(g, v.now))
	}
	slices.SortStableFunc(body.Groups, func(a, b groupRow) int {
		return cmp.Or(cmp.Compare(b.State, a.State), b.Hour.Compare(a.Hour), cmp.Compare(b.ToSettle.Count, a.ToSettle.Count))
	})
	return out, nil
}

func (d *Dashboard) groupRow(g notifier.ToSettle, now time.Time) groupRow {
	r := groupRow{ToSettle: g, Name: groupName(&g), Count: counted(g.Count, g.More), Why: sayings[g.Reason].why, Tone: tones[g.State],
		From: newTimestamp(g.Hour, now), To: newTimestamp(g.Hour.Add(time.Hour), now), Oldest: newTimestamp(g.Oldest, now),
		Find: findPath("type", g.Type, "channel", string(g.Channel), "state", string(g.State), "reason", string(g.Reason), "within", "30d",
			"account", g.Account, "ended", g.Hour.UTC().Format(time.RFC3339)),
		Early: g.State == notifier.StateUnknown && now.Before(g.Hour.Add(time.Hour+settleAfter))}
	order := notifier.Order("")
	if p := d.policy(g.Type); p != nil {
		order = p.Order
	}
	for _, a := range groupActs {
		if a.state == g.State && (a.order == "" || a.order == order) {
			r.Acts = append(r.Acts, a)
		}
	}
	return r
}

// groupName is what a form calls its group.
func groupName(g *notifier.ToSettle) string {
	q := url.Values{"type": {g.Type}, "channel": {string(g.Channel)}, "account": {g.Account}, "state": {string(g.State)},
		"reason": {string(g.Reason)}, "hour": {g.Hour.UTC().Format(time.RFC3339)}}
	return q.Encode()
}

// readGroup reads what groupName wrote.
func readGroup(name string) (g notifier.ToSettle, err error) {
	q, err := url.ParseQuery(name)
	if err == nil {
		g.Hour, err = time.Parse(time.RFC3339, q.Get("hour"))
	}
	if err != nil || q.Get("type") == "" {
		return g, &notifier.Error{Code: notifier.CodeInvalid, Message: "This form names no group. Load the page again."}
	}
	g.Type, g.Channel, g.Account = q.Get("type"), notifier.Channel(q.Get("channel")), q.Get("account")
	g.State, g.Reason = notifier.State(q.Get("state")), notifier.Reason(q.Get("reason"))
	return g, nil
}

// actOnGroup does the same about all deliveries of a group.
func (d *Dashboard) actOnGroup(v *request, form url.Values) (result, error) {
	g, err := readGroup(form.Get("form"))
	if err != nil {
		return result{}, err
	}
	at := slices.IndexFunc(groupActs, func(a groupAct) bool { return a.Value == form.Get("act") && a.state == g.State })
	if at < 0 {
		return result{}, &notifier.Error{Code: notifier.CodeInvalid, Message: "Choose what is to be done with them."}
	}
	if form.Get("why") == "" {
		return result{}, &notifier.Error{Code: notifier.CodeInvalid, Field: "why", Message: "say what you found out: it is kept with each of them"}
	}
	wish, err := wishOf(form, v.now)
	if err != nil {
		return result{}, err
	}
	if cutoff := form.Get("include_redrives_before"); cutoff != "" {
		if wish.IncludeRedrivesBefore, err = time.Parse(time.RFC3339, cutoff); err != nil {
			return result{}, &notifier.Error{Code: notifier.CodeInvalid, Message: "The form is invalid. Reload the page."}
		}
	}
	act := &groupActs[at]
	wish.Filter = filterOf(&g)
	done, all, err := act.doAll(v.Context(), d.desk, v.who, &wish)
	if err != nil {
		return result{}, err
	}
	return result{to: "/settle", note: saysOf(&g, act, done, &all)}, nil
}

// saysOf is the note on what was done about a group.
func saysOf(g *notifier.ToSettle, act *groupAct, done int, all *notifier.Acted) string {
	text := fmt.Sprintf("%s of %s: %s.", formatCount(int64(done)), g.Type, act.done)
	if all.Refused > 0 && len(all.Refusals) > 0 {
		text += fmt.Sprintf(" %s left as they are: %s", formatCount(int64(all.Refused)), sentence(all.Refusals[0].Detail))
	}
	if all.Skipped > 0 {
		text += fmt.Sprintf(" %s skipped because an earlier redrive created them.", formatCount(int64(all.Skipped)))
	}
	if all.Next != "" {
		text += " There are more: do the same again."
	}
	return text
}
