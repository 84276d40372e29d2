package dashboard

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// doubt is one possibility of a delivery, with its cause.
type doubt struct {
	Possibly notifier.Possibility
	Why      string
}

func explainPossibilities(n *notifier.Notification, d *notifier.DeliveryState) (doubts []doubt) {
	i := slices.IndexFunc(n.Deliveries, func(other notifier.DeliveryState) bool { return other.ID == d.ID })
	for _, possibly := range reach.Possibilities(n.Deliveries, i) {
		switch possibly {
		case notifier.PossiblyDuplicated:
			doubts = append(doubts, doubt{possibly, explainDuplicate(n.Deliveries, i)})
		case notifier.PossiblyLost:
			doubts = append(doubts, doubt{possibly, peerOf(d.Channel) + " confirmed no attempt of this delivery"})
		}
	}
	return doubts
}

// explainDuplicate names the source of the other copy of delivery i.
func explainDuplicate(all []notifier.DeliveryState, i int) string {
	d := &all[i]
	if d.PossibleEffects > 1 {
		return fmt.Sprintf("an attempt with an unknown outcome was retried, so %d attempts may have arrived", d.PossibleEffects)
	}
	if reach.Repeats(all, i, func(j int) bool { return all[j].Hop == d.Hop && reach.MayHaveArrived(&all[j]) }) {
		return "this is a redrive of a delivery that may have arrived"
	}
	return "another step of the route may also have arrived"
}
