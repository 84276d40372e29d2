package reach

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/spelling"
)

// StopMark is appended to the stored provider status of an outcome or receipt that reports a STOP, and removed on
// read. Earlier releases treat the status as free text, whereas a new reason would reach their API clients.
const StopMark = " (STOP)"

// MarkStop returns the provider status to store for a report with the given cause.
func MarkStop(status string, cause notifier.SuppressionCause) string {
	if cause == notifier.CauseStop {
		return status + StopMark
	}
	return status
}

// OtherSubject returns the lookup key of the second spelling of the filter's phone number, or "" if it has none.
// An invalid address under that key does not match the filter.
func OtherSubject(f *notifier.SuppressionFilter) string {
	other := notifier.SuppressionFilter{Tenant: f.Tenant, Address: spelling.OtherNumber(notifier.Folded(f.Address))}
	return other.Subject()
}
