package reach

import "github.com/notifier/notifier"

// Revision counts the changes to a notification that bear on whether to send another copy: its redrives, its resends
// and its cancellation. If two operators act on the same revision, only the first sends a copy.
func Revision(all []notifier.DeliveryState) (revision int) {
	for i := range all {
		if IsRedrive(&all[i]) {
			revision++
		}
		for _, r := range all[i].Resends {
			if r.ResentAs != (notifier.DeliveryID{}) {
				revision++
			}
		}
	}
	if Cancelled(all) {
		revision++
	}
	return revision
}

// OutdatedError returns the conflict for a redrive or resend that requires an earlier [Revision].
func OutdatedError() error {
	return conflictError("this message has been resent, redriven or cancelled in the meantime, so nothing more was sent; " +
		"try again only if the recipient needs another copy")
}
