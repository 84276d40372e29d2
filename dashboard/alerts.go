package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// finding is something that a person should know now, with the act that ends it.
type finding struct {
	// Text is a sentence with the count and the age.
	Text string
	// Tone is bad, or doubt for what can wait.
	Tone string
	// Act leads to where it is ended.
	Act, Path string
	// pause is the type that one may want to pause; empty: none in particular.
	pause string
}

// Pause leads to the form that pauses.
func (f *finding) Pause() string {
	if f.pause == "" {
		return "/stopped#pause"
	}
	return "/stopped?type=" + urlQuery(f.pause) + "#pause"
}

// findings are what is wrong now, the worst first: nothing is accepted, nothing is sent,
// something may have been lost, somebody has stopped something. With blind, nobody can
// tell what waits for a person.
func (d *Dashboard) findings(v *request) (all []finding, blind bool) {
	toSettle := async(func() ([]notifier.ToSettle, error) { return d.groups(v) })
	backlog := async(func() ([]notifier.Backlog, error) { return d.waiting(v) })
	parts, err := d.desk.Ready(v.Context())
	if err != nil {
		all = append(all, finding{Text: "Nothing is accepted now: " + strings.TrimSuffix(calls.Shown(err).Message, "."), Tone: "bad", Act: "See what is stopped", Path: "/stopped"})
	}
	grave, light := d.partFindings(parts, d.seesPauses(v.who))
	shut, patient := d.accountFindings(v.now)
	light = slices.Concat(d.pauseFindings(v), light, patient)
	all = slices.Concat(all, grave, shut, d.waitingFindings(v, backlog))
	if d.cfg.Settler == nil {
		return append(all, light...), true
	}
	groups, err := toSettle()
	if err != nil {
		d.untold(v, err)
		return append(all, light...), true
	}
	return append(append(all, settleFindings(groups, v.who, v.now)...), light...), false
}

// partFindings are about the parts that are degraded, without the accounts: those that
// keep messages from being sent, and the others.
func (d *Dashboard) partFindings(parts []string, operator bool) (grave, light []finding) {
	for _, word := range parts {
		p := partOf(word)
		if d.isAccount(word) || word == "paused" && operator {
			continue
		}
		f := finding{Text: strings.TrimSuffix(p.says, "."), Tone: "doubt", Act: "See what to do", Path: "/stopped"}
		if p.grave {
			f.Tone = "bad"
			grave = append(grave, f)
			continue
		}
		light = append(light, f)
	}
	return grave, light
}

// pauseFindings are what people have paused, for those who may know.
func (d *Dashboard) pauseFindings(v *request) (all []finding) {
	if !d.seesPauses(v.who) {
		return nil
	}
	list, err := d.desk.Pauses(v.Context(), v.who, false)
	if err != nil {
		d.untold(v, err)
		return []finding{{Text: "Nobody can tell now what is paused", Tone: "doubt", Act: "See what is stopped", Path: "/stopped"}}
	}
	for i := range list {
		p := &list[i]
		if p.Cause == notifier.PauseOperator {
			all = append(all, finding{Text: fmt.Sprintf("Paused for %s, by %s: %s", roundDuration(v.now.Sub(p.Since)), p.By, paused(p)), Tone: "doubt", Act: "Resume", Path: "/stopped"})
		}
	}
	return all
}

// accountFindings are about the accounts that make no calls: those that cannot, and those
// whose providers asked for patience, which passes by itself.
func (d *Dashboard) accountFindings(now time.Time) (shut, patient []finding) {
	for _, a := range d.accounts(now) {
		if a.State == notifier.AccountWorking {
			continue
		}
		since := ""
		if !a.Since.IsZero() {
			since = " for " + a.Since.Age()
		}
		f := finding{Text: fmt.Sprintf("%s.%s has sent nothing%s: %s", a.Channel, a.Name, since, a.Says), Tone: "bad", Act: "See what to do", Path: "/stopped"}
		if a.Why == notifier.ReasonThrottled {
			f.Tone = "doubt"
			patient = append(patient, f)
			continue
		}
		shut = append(shut, f)
	}
	return shut, patient
}

// settleFindings are about what waits for a person, by type: first what may or may not
// have arrived.
func settleFindings(groups []notifier.ToSettle, who *calls.Caller, now time.Time) (all []finding) {
	type of struct {
		name  string
		state notifier.State
	}
	count, oldest, more := map[of]int64{}, map[of]time.Time{}, map[of]bool{}
	var order []of
	for _, g := range groups {
		key := of{g.Type, g.State}
		if who.MayType(g.Type) != nil {
			continue
		}
		if count[key] == 0 {
			order = append(order, key)
		}
		count[key] += g.Count
		more[key] = more[key] || g.More
		if oldest[key].IsZero() || g.Oldest.Before(oldest[key]) {
			oldest[key] = g.Oldest
		}
	}
	slices.SortStableFunc(order, func(a, b of) int {
		return cmp.Or(strings.Compare(string(b.state), string(a.state)), cmp.Compare(count[b], count[a])) // unknown, then dead
	})
	for _, key := range order {
		f := finding{Tone: "doubt", Act: "Settle them", Path: "/settle?type=" + urlQuery(key.name), pause: key.name}
		says := "may or may not have arrived"
		if key.state == notifier.StateDead {
			says, f.Act = "were given up", "Send them again"
		}
		age := roundDuration(now.Sub(oldest[key]))
		if more[key] {
			age = "over " + age
		}
		f.Text = fmt.Sprintf("%s of %s %s, oldest %s", counted(count[key], more[key]), key.name, says, age)
		all = append(all, f)
	}
	return all
}
