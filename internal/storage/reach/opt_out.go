package reach

import "github.com/notifier/notifier"

// IsOptOut reports whether a suppression with this cause is the recipient's own choice.
func IsOptOut(cause notifier.SuppressionCause) bool {
	return cause == notifier.CauseUnsubscribe || cause == notifier.CauseStop || cause == notifier.CauseComplaint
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

// ReplacesSQL is the condition under which a new suppression, excluded, replaces the times, evidence, author and origin
// of an identical one, s. A later report updates an invalid address. A person takes over a provider's opt-out,
// so that an opt-in no longer ends it.
const ReplacesSQL = `(s.cause = 'invalid_address' AND excluded.since > s.since
	OR s.cause IN ('stop', 'unsubscribe') AND s.placed_by = 'provider' AND excluded.placed_by <> 'provider')`
