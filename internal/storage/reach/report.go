package reach

import (
	"slices"

	"github.com/notifier/notifier"
)

// reportOrder makes reports count rejections and bounces as not sent, whatever the type's order. The
// stricter proof that claim_first requires matters only when deciding whether to send again.
const reportOrder = notifier.OrderSendFirst

// MayHaveArrived reports whether d arrived or may have, even if an operator resolved it as
// not sent.
func MayHaveArrived(d *notifier.DeliveryState) bool {
	c := notifier.Classify(reportOrder, *d)
	return c.Class == notifier.ClassReached || c.Inconclusive
}

// PossiblyLost reports whether it is still unknown if a finished delivery arrived.
func PossiblyLost(d *notifier.DeliveryState) bool {
	return notifier.Classify(reportOrder, *d).Class == notifier.ClassPossiblyReached
}

// MayDuplicate reports whether the recipient may have two copies if delivery i arrived. The other copy is from an earlier
// attempt, another hop of the route, or the original of a redrive.
func MayDuplicate(all []notifier.DeliveryState, i int) bool {
	return all[i].PossibleEffects > 1 || Repeats(all, i, func(j int) bool { return MayHaveArrived(&all[j]) })
}

// Possibilities returns what the record of delivery i cannot rule out. An unfinished delivery has none yet.
//
// Counts put each delivery in one class, so they treat one that is both possibly duplicated and possibly lost as the latter.
func Possibilities(all []notifier.DeliveryState, i int) (possibly []notifier.Possibility) {
	d := &all[i]
	if !d.State.Finished() {
		return nil
	}
	if MayHaveArrived(d) && MayDuplicate(all, i) {
		possibly = append(possibly, notifier.PossiblyDuplicated)
	}
	if PossiblyLost(d) {
		possibly = append(possibly, notifier.PossiblyLost)
	}
	return possibly
}

// Matches is like s.Picks for delivery i, and also applies s.Possibly. It needs the notification's full timeline.
func Matches(s *notifier.Search, all []notifier.DeliveryState, i int) bool {
	return s.Picks(&all[i]) && (s.Possibly == "" || slices.Contains(Possibilities(all, i), s.Possibly))
}

// Repeats reports whether match(j) is true for any earlier delivery j that delivery i could duplicate:
// one that i redrives, or one from another hop of the route.
func Repeats(all []notifier.DeliveryState, i int, match func(j int) bool) bool {
	d := &all[i]
	original := d.RedriveOf
	for j := i - 1; j >= 0; j-- {
		earlier := &all[j]
		related := earlier.Hop != d.Hop && !earlier.Copy && !d.Copy
		if earlier.ID == original {
			related, original = true, earlier.RedriveOf
		}
		if related && match(j) {
			return true
		}
	}
	return false
}

// Requested reports whether an operator's redrive created delivery i.
func Requested(all []notifier.DeliveryState, i int) bool {
	return IsRedrive(&all[i]) && Action(&all[all[i].RedriveOf.Ordinal], notifier.ActRedrive).By != ByRoute
}
