package dashboard

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// groupKind is the way in which a group's deliveries ended.
type groupKind struct {
	typ     string
	channel notifier.Channel
	account string
	state   notifier.State
	reason  notifier.Reason
}

func (g group) kind() groupKind { return groupKind{g.Type, g.Channel, g.Account, g.State, g.Reason} }

func hourlyGroups(counts []ledger.UnresolvedGroup) []group {
	groups := make([]group, len(counts))
	for i, c := range counts {
		groups[i].UnresolvedGroup = c
	}
	return groups
}

// mergeRoutine merges the hours of failures that occur every day, such as bounces. Other groups stay hourly, because each
// may be a separate incident.
func mergeRoutine(hourly []group) (groups []group) {
	indexes := map[groupKind]int{}
	for _, g := range hourly {
		if i, ok := indexes[g.kind()]; ok && severityOf(g.UnresolvedGroup) >= routine {
			groups[i] = mergeGroups(groups[i], g)
			continue
		}
		indexes[g.kind()] = len(groups)
		groups = append(groups, g)
	}
	return groups
}

func mergeGroups(a, b group) group {
	if b.Hour.Before(a.Hour) {
		a, b = b, a
	}
	a.Count += b.Count
	a.More = a.More || b.More
	if b.End().After(a.End()) {
		a.until = b.End()
	}
	return a
}

func (g group) covers(t time.Time) bool { return !t.Before(g.Hour) && t.Before(g.End()) }

// findGroup returns what remains of the group with the given ID. An ID names fixed hours, so a link to it survives
// later failures.
func findGroup(hourly []group, id string) (_ group, found bool) {
	wanted, err := parseGroupID(id)
	if err != nil {
		return group{}, false
	}
	var parts []group
	for _, g := range hourly {
		if g.kind() == wanted.kind() && wanted.covers(g.Hour) {
			parts = append(parts, g)
		}
	}
	merged := mergeRoutine(parts)
	if len(merged) != 1 {
		return group{}, false
	}
	return merged[0], true
}
