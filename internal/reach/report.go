package reach

import "github.com/notifier/notifier"

// Reports count rejections and bounces as not sent under both orders. Only the decision to
// send again needs the proof that claim_first requires.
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

// Repeats reports whether match is true for the index of a delivery that delivery i repeats:
// the original of a redrive, or an earlier delivery of another hop.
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
