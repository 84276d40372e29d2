package ledger

import (
	"slices"

	"github.com/notifier/notifier"
)

// MarkSuppressed records s in l if s matches the delivery and outranks any suppression already
// recorded. Unsubscribes and complaints rank highest, because they can also stop a route.
// If s differs from the delivery only in its type, it is added to l.OtherTypes.
func MarkSuppressed(l *Leased, s *notifier.Suppression) {
	optOuts := []notifier.SuppressionCause{notifier.CauseComplaint, notifier.CauseUnsubscribe}
	switch {
	case s.Type != "" && s.Type != l.Type:
		renamed := *s
		renamed.Type = l.Type
		if renamed.Matches(&l.Delivery) {
			l.OtherTypes = append(l.OtherTypes, *s)
		}
	case s.Matches(&l.Delivery) && (l.Suppressed == "" || slices.Index(optOuts, s.Cause) > slices.Index(optOuts, l.Cause)):
		l.Suppressed = s.ID
		l.Cause = s.Cause
	}
}
