// Package waitreason classifies the reasons of pending deliveries. The ledgers, the engine, the dashboard and the commands
// all read its table, so a new reason needs only a row here and in [notifier.AllWaitReasons].
package waitreason

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// Column is a property that some reasons have.
type Column uint

const (
	// Timed means that the delivery waits only for its due time, and is then shown as due. SQLite stores this column with
	// each waiting delivery.
	Timed Column = 1 << iota
	// Ready means that the delivery is sent as soon as its account can make a call. Readers show the pause or the account
	// problem that prevents it.
	Ready
	// Scheduled means that the delivery's send time, or the end of its quiet hours, has not come.
	Scheduled
	// NeedsAccount means that the delivery counts as waiting for its account during an outage.
	NeedsAccount
	// Failure means that the delivery's last failed request, if any, is the most useful explanation of the wait.
	Failure
	// RetryNow means that an operator can end the wait of a webhook that has been attempted.
	RetryNow
	// Tallied means that a failure with this reason was counted toward a failing type while its delivery still waited.
	Tallied
	// Withheld means that the delivery was not meant to be sent yet, so its expiry raises no alarm.
	Withheld
	// Parked means that package park can have set the delivery aside. One that is due in a window by coincidence is
	// unparked too, which is safe because its attempt checks the circuit breaker and the pauses again.
	Parked
	// Blocked means that a route treats the hop's provider as failing.
	Blocked
	// Postpones means that a route starts the hop's timer only when the wait ends.
	Postpones
	// StopsRoute means that a route stops the hop's timer, because the wait has no known end.
	StopsRoute
	// Rechecked means that the due time is that of a check, after which the delivery may wait again.
	Rechecked
)

// retry holds the columns of a delivery that waits for its next attempt.
const retry = Timed | NeedsAccount | Failure | RetryNow | Tallied

var table = map[notifier.Reason]Column{
	notifier.ReasonDue:            Ready | NeedsAccount,
	notifier.ReasonScheduled:      Timed | Scheduled | Withheld | Postpones,
	notifier.ReasonBackoff:        retry,
	notifier.ReasonLiveCheck:      retry | Rechecked,
	notifier.ReasonRetryHeld:      retry | Rechecked,
	notifier.ReasonRetryBudget:    retry,
	notifier.ReasonRetryCounter:   retry, // unlike cap, it must neither postpone a fallback nor hide an expiry
	notifier.ReasonLedgerError:    retry,
	notifier.ReasonClaimHeld:      retry,
	notifier.ReasonThrottled:      Timed | NeedsAccount | Failure | RetryNow | Blocked,
	notifier.ReasonBreaker:        Ready | NeedsAccount | Failure | Tallied | Parked | Blocked,
	notifier.ReasonBadCredentials: Ready | NeedsAccount | Failure | RetryNow | Tallied | Parked | Blocked,
	notifier.ReasonCap:            Timed | Withheld | Postpones,
	notifier.ReasonQuietHours:     Timed | Scheduled | Withheld | Postpones,
	notifier.ReasonPaused:         Timed | Withheld | Parked | Postpones | StopsRoute,
	notifier.ReasonRedisDown:      Timed | StopsRoute,
	notifier.ReasonEntityBusy:     0,
	notifier.ReasonNextChannel:    Withheld,
	notifier.ReasonPossibleRename: Timed | Withheld | Postpones | StopsRoute | Rechecked,
}

// Has reports whether r has the property c. It is false for a reason that is not in the table.
func (c Column) Has(r notifier.Reason) bool { return table[r]&c != 0 }

// SQL returns the reasons that have the property c, as the right side of IN.
func (c Column) SQL() string {
	var quoted []string
	for r := range table {
		if c.Has(r) {
			quoted = append(quoted, "'"+string(r)+"'")
		}
	}
	slices.Sort(quoted) // a statement's text is the key of its cached plan
	return "(" + strings.Join(quoted, ", ") + ")"
}
