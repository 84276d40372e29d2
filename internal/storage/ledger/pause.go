package ledger

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

// Pauser stores pauses, the rules that temporarily stop sending. The ledger does not
// enforce them when it grants leases. Instead, the engine skips paused lanes and
// requeues any paused delivery that it has leased.
type Pauser interface {
	// Pause creates a pause and sets its ID and Since. If an identical pause is
	// active, it returns that one, so retries and concurrent calls are safe.
	Pause(ctx context.Context, p notifier.Pause) (notifier.Pause, error)
	// Resume ends a pause and records who did so and why. It is idempotent, and ended is
	// true only for the call that ended the pause. An unknown id returns a *notifier.Error
	// with CodeNotFound.
	//
	// A housekeeping job then makes the paused deliveries due. A node that has not yet
	// seen the pause end may still requeue a delivery as paused. Calling Resume again makes
	// the job look for such deliveries.
	Resume(ctx context.Context, id, by, why string) (p notifier.Pause, ended bool, err error)
	// Pauses returns the active pauses, oldest first.
	Pauses(ctx context.Context) ([]notifier.Pause, error)
	// PausesEnded returns a limited number of pauses that ended since the given time,
	// newest first.
	PausesEnded(ctx context.Context, since time.Time) ([]notifier.Pause, error)
}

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
		AND p.tenant IN ('', n.tenant) AND (p.ord IN ('', ` + policy + `.ord) OR ` + holdsAfterRestore + `)`
}
