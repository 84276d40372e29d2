package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waitreason"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/policy"
)

// retryHorizon is how far ahead an account's next delivery can be due if it is waiting for a retry, or is parked.
const retryHorizon = 2*time.Hour + time.Minute

// Queue is a snapshot of the unfinished deliveries, and of what decides whether they are sent.
type Queue struct {
	// Lanes holds the earliest due time of each lane that has unfinished deliveries.
	Lanes    map[notifier.Lane]time.Time
	Accounts map[AccountID]Account
	Pauses   []notifier.Pause
}

// facts holds all that the rules for a Queue depend on. Its methods are pure.
type facts struct {
	Queue
	histories accountHistories
	policies  *policy.Set
	// backlog is costly to count, so it is set only if needsBacklog reports true.
	backlog []ledger.Backlog
	// now is in ledger time.
	now time.Time
}

// ofQueue returns the problems that keep deliveries waiting, or will.
func ofQueue(f facts) (problems []Problem) {
	heldUp := map[AccountID]bool{}
	for _, lane := range f.sortedLanes() {
		id := accountOf(lane)
		_, configured := f.Accounts[id]
		switch {
		case !configured && f.isDue(lane):
			problems = append(problems, unconfiguredProblem(id))
		case !f.isWatched(id):
		case f.isHeldUp(lane):
			if !heldUp[id] {
				problems = append(problems, f.stoppedProblem(id))
			}
			heldUp[id] = true
		case f.isOverdue(lane):
			problems = append(problems, f.overdueProblem(lane))
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(f.Accounts), AccountID.compare) {
		if !heldUp[id] && f.needsCredentials(id) {
			problems = append(problems, credentialsProblem(id))
		}
		if !heldUp[id] && f.hasLastingPartialOutage(id) {
			problems = append(problems, f.partialOutageProblem(id))
		}
		if p, found := ofPolledReceipts(id, f.Accounts[id]); found && f.isWatched(id) {
			problems = append(problems, p)
		}
		if f.Accounts[id].CallbacksRefused && f.isWatched(id) {
			problems = append(problems, refusedCallbacksProblem(id))
		}
	}
	return problems
}

// needsBacklog reports whether the result of ofQueue depends on f.backlog.
func (f facts) needsBacklog() bool {
	for lane := range f.Lanes {
		if f.isWatched(accountOf(lane)) && f.impactOn(lane) == possibleImpact {
			return true
		}
	}
	return false
}

func (f facts) sortedLanes() []notifier.Lane {
	return slices.SortedFunc(maps.Keys(f.Lanes), func(a, b notifier.Lane) int {
		return cmp.Or(accountOf(a).compare(accountOf(b)), cmp.Compare(a.Priority, b.Priority))
	})
}

// isWatched reports whether the status covers an account.
func (f facts) isWatched(id AccountID) bool {
	a := f.Accounts[id]
	return a.BelongsToSite && !a.Paused
}

func (f facts) isDue(lane notifier.Lane) bool { return !f.Lanes[lane].After(f.now) }

// impact is whether an account's outage keeps the deliveries of a lane waiting.
type impact int

const (
	noImpact impact = iota
	// possibleImpact means that only the backlog can show whether they wait for the account, or are merely scheduled.
	possibleImpact
	certainImpact
)

// impactOn judges a lane by its due time. An idle account can stay stopped without harm, even if it has reminders for
// tomorrow.
func (f facts) impactOn(lane notifier.Lane) impact {
	id := accountOf(lane)
	if f.sendsItself(id) || f.Lanes[lane].After(f.now.Add(retryHorizon)) {
		return noImpact
	}
	if f.hasWorkingBackup(id) {
		if f.histories[id].stopped && f.Accounts[id].HasParked {
			return possibleImpact
		}
		return noImpact
	}
	if f.isDue(lane) {
		return certainImpact
	}
	return possibleImpact
}

// isHeldUp reports whether an account's outage keeps the deliveries of a lane waiting.
func (f facts) isHeldUp(lane notifier.Lane) bool {
	if i := f.impactOn(lane); i != possibleImpact {
		return i == certainImpact
	}
	return f.hasUnsent(lane.Channel)
}

// sendsItself reports whether an account has neither stopped nor been forced to fail over.
func (f facts) sendsItself(id AccountID) bool {
	return !f.histories[id].stopped && !f.Accounts[id].View.Forced
}

func (f facts) backupOf(id AccountID) AccountID { return AccountID{id.Channel, f.Accounts[id].Backup} }

func (f facts) hasWorkingBackup(primary AccountID) bool {
	id := f.backupOf(primary)
	backup, exists := f.Accounts[id]
	return exists && !backup.Paused && !f.histories[id].stopped && backup.View.State != alarm.AccountRejecting
}

// needsCredentials reports whether an account's next message will wait for new credentials. That is a problem even while
// nothing waits, because each login code that expires would otherwise look like a recovery.
func (f facts) needsCredentials(id AccountID) bool {
	if !f.Accounts[id].NeedsCredentials || !f.isWatched(id) {
		return false
	}
	return !f.hasWorkingBackup(id) && !f.isIdleBackup(id)
}

// isIdleBackup reports whether an account backs up some of the site's accounts, of which none needs it. No message may
// then come to show that it works again.
func (f facts) isIdleBackup(id AccountID) bool {
	isBackup := false
	for primary, a := range f.Accounts {
		if !a.BelongsToSite || f.backupOf(primary) != id {
			continue
		}
		if !f.sendsItself(primary) {
			return false
		}
		isBackup = true
	}
	return isBackup
}

// hasUnsent reports whether a delivery on a channel is in flight, or only needs a working account. The ledger does not
// count them by account.
func (f facts) hasUnsent(ch notifier.Channel) bool {
	return slices.ContainsFunc(f.backlog, func(b ledger.Backlog) bool {
		unsent := b.State == notifier.StateSending || WaitsForProvider(b)
		return unsent && b.Channel == ch && b.Count > 0
	})
}

// WaitsForProvider reports whether b counts pending deliveries that only need a working account, unlike those that are
// scheduled or paused.
func WaitsForProvider(b ledger.Backlog) bool {
	return b.State == notifier.StatePending && waitreason.NeedsAccount.Has(b.Reason)
}

func unconfiguredProblem(id AccountID) Problem {
	return Problem{
		Subject: Subject{Account: id},
		Summary: fmt.Sprintf("Deliveries on %s are waiting for an account that is not configured on this node", id.Channel),
		Detail:  fmt.Sprintf("Deliveries are waiting for %s, which is not configured on this node", id),
	}
}

func (f facts) stoppedProblem(id AccountID) Problem {
	p := Problem{
		Subject: Subject{Account: id},
		Summary: fmt.Sprintf("Deliveries on %s are waiting for an account that has stopped sending", id.Channel),
		Detail:  fmt.Sprintf("Deliveries are waiting for %s, which has stopped sending", id),
	}
	if response := f.Accounts[id].View.LastResponse; response != "" {
		p.Detail += "; last response: " + phrase.Printable(response)
	}
	backup := f.backupOf(id)
	switch {
	case f.Accounts[id].PartlyDown, f.Accounts[backup].PartlyDown:
		p.Remedy = partialOutageRemedy
	case f.Accounts[id].HoldsRetries, f.Accounts[backup].HoldsRetries:
		p.Remedy = "once the provider works, send any message through the account to release its held retries sooner"
	}
	return p
}

func refusedCallbacksProblem(id AccountID) Problem {
	const effect = "so failures and opt-outs go unnoticed"
	return Problem{
		Subject:   Subject{Account: id},
		Summary:   fmt.Sprintf("Receipts on %s are being rejected, %s", id.Channel, effect),
		Detail:    fmt.Sprintf("Receipts for %s are being rejected, %s", id, effect),
		Remedy:    `search the server log for "receipt rejected"`,
		AfterSend: true,
	}
}

func credentialsProblem(id AccountID) Problem {
	return Problem{
		Subject: Subject{Account: id},
		Summary: fmt.Sprintf("A provider rejects the credentials of an account on %s", id.Channel),
		Detail:  fmt.Sprintf("The provider rejects the credentials of %s", id),
		Remedy:  "fix the credentials, then reload or send a message",
	}
}
