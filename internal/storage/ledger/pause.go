package ledger

import "time"

// PauseEnd returns when a pause expired or was resumed, whichever came first, or zero
// if it is active.
func PauseEnd(until, resumed, now time.Time) time.Time {
	switch {
	case !until.IsZero() && (!until.After(now) || !resumed.IsZero()) && (resumed.IsZero() || !resumed.Before(until)):
		return until
	default:
		return resumed
	}
}

// PauseMatchesSQL returns notifier.Pause.Matches as an SQLite and Postgres predicate, for the pause p and a delivery of
// the notification n in the lane l. policy names the row that has the notification's type and ord. shortLivedSQL is
// true if the delivery has Terms.ShortLived, and otherwise false.
func PauseMatchesSQL(policy, shortLivedSQL string) string {
	const highPriority = `l.priority = 'high' OR l.priority LIKE 'high/%'` // a sub-lane has a suffix
	holdsAfterRestore := `p.cause = 'ledger_rewound' AND n.accepted_at < p.since AND NOT (` + highPriority + ` OR ` + shortLivedSQL + `)`
	return `p.type IN ('', ` + policy + `.type) AND p.channel IN ('', l.channel) AND p.account IN ('', l.account)
		AND p.tenant IN ('', n.tenant) AND (p.send_order IN ('', ` + policy + `.send_order) OR ` + holdsAfterRestore + `)`
}
