package ledger

import (
	"cmp"
	"slices"

	"github.com/notifier/notifier"
)

// maxUnresolved limits the deliveries counted per state, to keep the dashboard
// responsive.
const maxUnresolved = 10_000

// CollectUnresolved returns grouped counts of the unknown and dead deliveries that need an
// operator's attention. Ledgers use it to implement Unresolved.
//
// The group callback runs the database query for one state. It must count a tenant's
// newest deliveries in that state, up to the given limit. It must skip any delivery that
// has an evidence row (alias e) matching the given SQL predicate.
func CollectUnresolved(group func(state notifier.State, handled string, most int) ([]UnresolvedGroup, error)) ([]UnresolvedGroup, error) {
	var all []UnresolvedGroup
	for _, of := range []struct {
		state   notifier.State
		handled string
	}{{notifier.StateUnknown, HandledSQL}, {notifier.StateDead, dismissedSQL}} {
		got, err := group(of.state, of.handled, maxUnresolved)
		if err != nil {
			return nil, err
		}
		counted := int64(0)
		for i := range got {
			counted += got[i].Count
		}
		for i := range got {
			got[i].State, got[i].More = of.state, counted >= maxUnresolved
		}
		all = append(all, got...)
	}
	slices.SortFunc(all, func(a, b UnresolvedGroup) int {
		return cmp.Or(b.Hour.Compare(a.Hour), cmp.Compare(b.Count, a.Count), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Channel, b.Channel),
			cmp.Compare(a.Account, b.Account), cmp.Compare(a.State, b.State), cmp.Compare(a.Reason, b.Reason))
	})
	return all, nil
}
