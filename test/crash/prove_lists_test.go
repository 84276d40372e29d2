package crash

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
)

// listTotals counts the notifications in a list of possible duplicates or losses, and those that really were.
type listTotals struct{ listed, real int }

// checkLists compares the searches by possibility with the providers' logs. effects counts the arrivals by delivery ID.
func (p *proof) checkLists(v *verdict, notifications []notifier.Notification, effects map[string]int) {
	duplicated := p.listPossibly(notifier.PossiblyDuplicated)
	lost := p.listPossibly(notifier.PossiblyLost)
	for i := range notifications {
		n := &notifications[i]
		arrivals := 0
		var marks []notifier.Possibility
		for _, d := range n.Deliveries {
			arrivals += effects[d.ID.String()]
			marks = append(marks, d.Possibly...)
		}
		check := func(possibly notifier.Possibility, totals *listTotals, listed, happened bool) {
			if listed {
				totals.listed++
			}
			if listed && happened {
				totals.real++
			}
			if happened && !listed || listed != slices.Contains(marks, possibly) {
				timeline, _ := json.Marshal(n)
				v.mislisted = append(v.mislisted, fmt.Sprintf("arrived %d times, listed as possibly %s: %t: %s", arrivals, possibly, listed, timeline))
			}
		}
		totals := v.totals[n.Order]
		check(notifier.PossiblyDuplicated, &totals.possiblyDuplicated, duplicated[n.ID], arrivals > 1)
		check(notifier.PossiblyLost, &totals.possiblyLost, lost[n.ID], arrivals == 0 && !wasWithdrawn(n, p.message(i).Version == 1))
	}
}

func (p *proof) listPossibly(possibly notifier.Possibility) map[notifier.ID]bool {
	listed := map[notifier.ID]bool{}
	for cursor, more := "", true; more; more = cursor != "" {
		var page []notifier.Notification
		page, cursor = p.search(p.api, fmt.Sprintf("possibly=%s&cursor=%s", possibly, cursor))
		for _, n := range page {
			if listed[n.ID] {
				p.t.Errorf("%s is listed twice as possibly %s", n.ID, possibly)
			}
			listed[n.ID] = true
		}
	}
	return listed
}
