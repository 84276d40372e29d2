package status

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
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
	Accounts map[account.Key]alarm.AccountView
	Pauses   []notifier.Pause
}

// facts holds all that the rules for a Queue depend on. Its methods are pure.
type facts struct {
	Queue
	histories accountHistories
	policies  *policy.Set
	// possibleRenames holds the removed types that each type may have replaced.
	possibleRenames map[string][]string
	// backlog is costly to count, so it is set only if needsBacklog reports true.
	backlog []ledger.Backlog
	// now is in ledger time.
	now time.Time
}

// ofQueue returns the critical problems that keep deliveries waiting, or will.
func ofQueue(f facts) (problems []Problem) {
	heldUp := map[account.Key]bool{}
	reportHeldUp := func(p Problem) {
		if !heldUp[p.Subject.Account] { // an account has several lanes
			problems = append(problems, p)
		}
		heldUp[p.Subject.Account] = true
	}
	for _, lane := range f.sortedLanes() {
		id := account.KeyOf(lane)
		_, configured := f.Accounts[id]
		switch {
		case !configured && f.isDue(lane):
			reportHeldUp(newAccountProblem(WaitingForMissingAccount, id))
		case !f.isWatched(id):
		case f.isHeldUp(lane):
			reportHeldUp(f.stoppedProblem(id))
		case f.isOverdue(lane):
			problems = append(problems, f.overdueProblem(lane))
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(f.Accounts), compareKeys) {
		if !heldUp[id] && f.needsCredentials(id) {
			problems = append(problems, newAccountProblem(CredentialsRejected, id))
		}
		if !heldUp[id] && f.hasLastingPartialOutage(id) {
			problems = append(problems, f.partialOutageProblem(id))
		}
		if p, found := ofPolledReceipts(id, f.Accounts[id]); found && f.isWatched(id) {
			problems = append(problems, p)
		}
		if f.Accounts[id].CallbacksRefused && f.isWatched(id) {
			problems = append(problems, newAccountProblem(CallbacksRefused, id))
		}
	}
	return problems
}

// needsBacklog reports whether the result of ofQueue depends on f.backlog.
func (f facts) needsBacklog() bool {
	for lane := range f.Lanes {
		if f.isWatched(account.KeyOf(lane)) && f.impactOn(lane) == possibleImpact {
			return true
		}
	}
	return len(f.possibleRenames) > 0 && len(f.Lanes) > 0
}

func (f facts) sortedLanes() []notifier.Lane {
	return slices.SortedFunc(maps.Keys(f.Lanes), func(a, b notifier.Lane) int {
		return cmp.Or(compareKeys(account.KeyOf(a), account.KeyOf(b)), cmp.Compare(a.Priority, b.Priority))
	})
}

// isWatched reports whether the status covers an account.
func (f facts) isWatched(id account.Key) bool {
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
	id := account.KeyOf(lane)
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
func (f facts) sendsItself(id account.Key) bool {
	return !f.histories[id].stopped && !f.Accounts[id].Forced
}

func (f facts) backupOf(id account.Key) account.Key {
	return account.Key{Channel: id.Channel, Name: f.Accounts[id].Backup}
}

func (f facts) hasWorkingBackup(primary account.Key) bool {
	id := f.backupOf(primary)
	backup, exists := f.Accounts[id]
	return exists && !backup.Paused && !f.histories[id].stopped && backup.State != alarm.AccountRejecting
}

// needsCredentials reports whether an account's next message will wait for new credentials. That is a problem even while
// nothing waits, because each login code that expires would otherwise look like a recovery.
func (f facts) needsCredentials(id account.Key) bool {
	if !f.Accounts[id].NeedsCredentials || !f.isWatched(id) {
		return false
	}
	return !f.hasWorkingBackup(id) && !f.isIdleBackup(id)
}

// isIdleBackup reports whether an account backs up some of the site's accounts, of which none needs it. No message may
// then come to show that it works again.
func (f facts) isIdleBackup(id account.Key) bool {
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

func (f facts) stoppedProblem(id account.Key) Problem {
	p := newAccountProblem(WaitingForStoppedAccount, id)
	if response := f.Accounts[id].LastResponse; response != "" {
		p.Detail += "; last response: " + phrase.Printable(response)
	}
	backup := f.backupOf(id)
	switch {
	case f.Accounts[id].PartlyDown, f.Accounts[backup].PartlyDown:
		p.Remedy = PartialOutage.Remedy
	case f.Accounts[id].HoldsRetries, f.Accounts[backup].HoldsRetries:
		p.Remedy = "once the provider works, send any message through the account to release its held retries sooner"
	}
	return p
}
