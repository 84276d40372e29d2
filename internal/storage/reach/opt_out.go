package reach

import "github.com/notifier/notifier"

// IsOptOut reports whether a suppression with this cause is the recipient's own choice.
func IsOptOut(cause notifier.SuppressionCause) bool {
	return cause == notifier.CauseUnsubscribe || cause == notifier.CauseStop || cause == notifier.CauseComplaint
}

// StopMark is appended to the stored provider status of an outcome or receipt that reports a STOP, and removed on
// read. Stored attempts and receipts contain it, so it must not change.
const StopMark = " (STOP)"

// MarkStop returns the provider status to store for a report with the given cause.
func MarkStop(status string, cause notifier.SuppressionCause) string {
	if cause == notifier.CauseStop {
		return status + StopMark
	}
	return status
}

// OtherSubjects returns the lookup keys of the other spellings of the filter's phone number. An invalid address under
// those keys does not match the filter.
func OtherSubjects(f *notifier.SuppressionFilter) []string {
	subjects := []string{}
	for _, other := range OtherSpellings(f.Address) {
		subjects = append(subjects, (&notifier.SuppressionFilter{Tenant: f.Tenant, Address: other}).Subject())
	}
	return subjects
}

// ByChoice is the By value of the record of a recipient's opt-out or opt-in at a provider. Such a record is stored as a
// suppression of the empty tenant, and matches no delivery.
const ByChoice = "(choice)"

// ReplacesSQL is the condition under which a new suppression, excluded, replaces the times, evidence and author of an
// identical one, s. A later report updates an invalid address or a choice. A person takes over a provider's opt-out,
// so that an opt-in no longer ends it.
const ReplacesSQL = `((s.cause = 'invalid_address' OR s.placed_by = '` + ByChoice + `') AND excluded.since > s.since
	OR s.cause IN ('stop', 'unsubscribe') AND s.placed_by = 'provider' AND excluded.placed_by <> 'provider')`
