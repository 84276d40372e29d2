package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func severityOf(g ledger.UnresolvedGroup) severity {
	if g.Reason == notifier.ReasonNotAllowed {
		return intended
	}
	if g.Reason == notifier.ReasonInvalidAddress || g.Reason == notifier.ReasonSuppression {
		return routine
	}
	return unresolved
}

// unresolvedLine identifies the groups of unresolved deliveries that share an alert. An empty type or state matches all.
type unresolvedLine struct {
	severity severity
	typ      string
	state    notifier.State
}

// lineOf returns the alert that counts g. The claim_first types share their alerts, because that guarantee accepts some
// losses. A loss of any other type is reported by itself, unless it is routine.
func (d *Dashboard) lineOf(g ledger.UnresolvedGroup) unresolvedLine {
	line := unresolvedLine{severity: severityOf(g)}
	if line.severity != unresolved {
		return line
	}
	line.state = g.State
	if !d.isClaimFirst(g) {
		line.typ = g.Type
	}
	return line
}

// isClaimFirst reports whether g's type is known to be claim_first. Some states are listed only for send_first, even if
// the policy has changed since.
func (d *Dashboard) isClaimFirst(g ledger.UnresolvedGroup) bool {
	p := d.policy(g.Type)
	return p != nil && p.Order == notifier.OrderClaimFirst && !group{UnresolvedGroup: g}.isUnreached()
}

// unresolvedTotal is the sum of the groups on one line. It has the Type and State of the most urgent group, and no
// Reason if theirs differ.
type unresolvedTotal struct {
	ledger.UnresolvedGroup
	severity severity
	byType   map[string]int64
}

func (t *unresolvedTotal) add(g ledger.UnresolvedGroup) {
	t.byType[g.Type] += g.Count
	t.Count += g.Count
	t.More = t.More || g.More
	if t.Reason != g.Reason {
		t.Reason = notifier.ReasonNone
	}
	if g.Oldest.Before(t.Oldest) {
		t.Oldest = g.Oldest
	}
}

// unresolvedAlerts returns the alerts about unresolved deliveries, with those of send_first types first, and then the
// largest.
func (d *Dashboard) unresolvedAlerts(groups []ledger.UnresolvedGroup, now time.Time) (all []alert) {
	var totals []*unresolvedTotal
	byLine := map[unresolvedLine]*unresolvedTotal{}
	for _, g := range slices.SortedStableFunc(slices.Values(groups), d.compareUrgency) {
		line := d.lineOf(g)
		if t := byLine[line]; t != nil {
			t.add(g)
			continue
		}
		byLine[line] = &unresolvedTotal{g, line.severity, map[string]int64{g.Type: g.Count}}
		totals = append(totals, byLine[line])
	}
	slices.SortStableFunc(totals, func(a, b *unresolvedTotal) int {
		return cmp.Or(cmp.Compare(a.severity, b.severity), d.compareGuarantees(a.Type, b.Type), cmp.Compare(b.Count, a.Count))
	})
	for _, t := range totals {
		a := t.alert(now)
		a.pinned = t.severity != intended && !d.isClaimFirst(t.UnresolvedGroup)
		all = append(all, a)
	}
	return all
}

func (t *unresolvedTotal) alert(now time.Time) alert {
	subject := formatDeliveryCount(t.Count, t.Type)
	path := link(attentionPath, "type", t.Type)
	if len(t.byType) > 1 {
		subject = formatDeliveryCount(t.Count, "") + " of " + t.summarizeTypes()
		path = attentionPath
	}
	age := formatRoundedDuration(now.Sub(t.Oldest))
	if t.More {
		subject = "At least " + subject
		age = "over " + age
	}
	outcome := group{UnresolvedGroup: t.UnresolvedGroup}.describeOutcome()
	if t.severity == routine && t.Reason == notifier.ReasonNone {
		outcome = "had an invalid or suppressed address"
	}
	return newAlert(t.severity, fmt.Sprintf("%s %s (oldest %s)", subject, outcome, age), "Review", path)
}

// summarizeTypes names up to three types, or else the two with the most deliveries and the number of the others.
func (t *unresolvedTotal) summarizeTypes() string {
	types := slices.SortedFunc(maps.Keys(t.byType), func(a, b string) int {
		return cmp.Or(cmp.Compare(t.byType[b], t.byType[a]), cmp.Compare(a, b))
	})
	if len(types) > 3 {
		types = []string{types[0], types[1], fmt.Sprint(len(types)-2, " other types")}
	}
	return joinNames(types)
}

// stoppedSearchAlerts reports a search for unresolved deliveries that may have missed a failure of the last day. With a
// long history, the search always stops somewhere, so an earlier stop raises no alert.
func (d *Dashboard) stoppedSearchAlerts(v *request, found admin.UnresolvedGroups) []alert {
	covered := v.now.Sub(found.StoppedAt)
	stoppedWithinDay := !found.StoppedAt.IsZero() && covered < lastDay.length
	if !stoppedWithinDay || !d.mayHaveMissedFailure(v, found) {
		return nil
	}
	text := fmt.Sprintf("The search for unresolved deliveries stopped at its limit, and covers only the last %s", formatRoundedDuration(covered))
	return []alert{newAlert(routine, text, "View details", attentionPath).pin()}
}

// mayHaveMissedFailure reports whether a query stopped within the last day, and a send_first delivery that it selects ended
// in that time. A query can also stop at claim_first deliveries, or at those of other tenants.
func (d *Dashboard) mayHaveMissedFailure(v *request, found admin.UnresolvedGroups) bool {
	tallies, err := d.loadTallies(v, lastDay)
	if err != nil {
		return true
	}
	since := v.now.Add(-lastDay.length)
	return slices.ContainsFunc(tallies, func(t ledger.Tally) bool {
		accessible := v.who.RequireType(t.Type) == nil
		mayBeSendFirst := !d.hasOrder(t.Type, notifier.OrderClaimFirst)
		return t.Count > 0 && accessible && mayBeSendFirst && found.MayHaveMissed(t.State, t.Reason, since)
	})
}
