package dashboard

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// stoppedPage is what is not being sent now.
type stoppedPage struct {
	// Refusing says why nothing is accepted; empty: it is.
	Refusing string
	Pauses   []pauseRow
	// Untold says why no pauses are listed, and Blind that this may hide some.
	Untold   string
	Blind    bool
	Accounts []accountRow
	Parts    []partRow
	// What can be chosen in the form.
	Types    []string
	Channels []notifier.Channel
	Names    []string
	Ends     []endOption
	// Type is chosen already.
	Type string
}

// Any reports whether anything is stopped.
func (s *stoppedPage) Any() bool {
	return s.Refusing != "" || len(s.Pauses)+len(s.Accounts)+len(s.Parts) > 0
}

type pauseRow struct {
	notifier.Pause
	What         string
	Since, Until timestamp
}

type partRow struct{ Says, Do string }

// endOption is when something ends by itself.
type endOption struct {
	Value, Text string
	after       time.Duration
}

var pauseEnds = []endOption{{"", "until resumed", 0}, {"1h", "for 1 hour", time.Hour}, {"4h", "for 4 hours", 4 * time.Hour}, {"24h", "for 24 hours", 24 * time.Hour}}

// stopped lists what is not being sent, and since when.
func (d *Dashboard) stopped(v *request) (result, error) {
	body := &stoppedPage{Types: d.types(v.who), Channels: notifier.Channels[:], Ends: pauseEnds, Type: v.URL.Query().Get("type")}
	parts, err := d.desk.Ready(v.Context())
	if err != nil {
		body.Refusing = sentence(calls.Shown(err).Message)
	}
	for _, a := range d.accounts(v.now) {
		if !slices.Contains(body.Names, a.Name) {
			body.Names = append(body.Names, a.Name)
		}
		if a.State != notifier.AccountWorking {
			body.Accounts = append(body.Accounts, a)
		}
	}
	operator := d.seesPauses(v.who)
	for _, word := range parts {
		if p := partOf(word); !d.isAccount(word) && (word != "paused" || !operator) {
			body.Parts = append(body.Parts, partRow{p.says, p.do})
		}
	}
	if !operator {
		body.Untold = "Who paused what, and why, is shown to keys with the scope operate."
		return result{page: "stopped", title: "Stopped", body: body}, nil
	}
	list, err := d.desk.Pauses(v.Context(), v.who, false)
	if err != nil {
		body.Untold, body.Blind = d.untold(v, err), true
	}
	for _, p := range list {
		body.Pauses = append(body.Pauses, pauseRow{p, paused(&p), newTimestamp(p.Since, v.now), newTimestamp(p.Until, v.now)})
	}
	return result{page: "stopped", title: "Stopped", body: body}, nil
}

// seesPauses reports whether the caller may read the pauses. They span tenants, so that
// they take the same scope as in the API.
func (d *Dashboard) seesPauses(who *calls.Caller) bool {
	return d.desk.Pauser != nil && who.May(calls.ScopeOperate) == nil
}

// paused says what a pause holds.
func paused(p *notifier.Pause) string {
	if !p.Selects() {
		return "everything"
	}
	var parts []string
	for _, f := range [][2]string{{"type", p.Type}, {"channel", string(p.Channel)}, {"account", p.Account}, {"tenant", p.Tenant}} {
		if f[1] != "" {
			parts = append(parts, f[0]+" "+f[1])
		}
	}
	if p.Order != "" {
		parts = append(parts, "every "+string(p.Order)+" type")
	}
	return strings.Join(parts, ", ")
}

// actOnPauses places a pause, or ends one.
func (d *Dashboard) actOnPauses(v *request, form url.Values) (result, error) {
	if d.desk.Pauser == nil {
		return result{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "nothing is paused here"}
	}
	if id, ok := strings.CutPrefix(form.Get("form"), "resume "); ok {
		p, err := d.desk.Resume(v.Context(), v.who, id, form.Get("why"))
		return result{to: "/stopped", note: "Resumed: " + paused(&p) + "."}, err
	}
	p := notifier.Pause{Type: form.Get("type"), Channel: notifier.Channel(form.Get("channel")), Account: form.Get("account"), Why: form.Get("why")}
	if !p.Selects() {
		return result{}, &notifier.Error{Code: notifier.CodeInvalid, Message: "Choose a type, a channel or an account to pause."}
	}
	at := slices.IndexFunc(pauseEnds, func(e endOption) bool { return e.Value == form.Get("until") })
	if at < 0 {
		return result{}, &notifier.Error{Code: notifier.CodeInvalid, Field: "until", Message: "is one of those in the list"}
	}
	if after := pauseEnds[at].after; after > 0 {
		p.Until = v.now.Add(after)
	}
	p, err := d.desk.Pause(v.Context(), v.who, p)
	return result{to: "/stopped", note: fmt.Sprintf("Paused: %s. No new attempts begin, on any node.", paused(&p))}, err
}
