package status

import (
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// A partial outage is reported once every check of a period has found it, and until no check of a shorter period has.
// Both periods shrink with a breaker.probe below the default.
const (
	partialAlarmAfter, partialAlarmIntervals = 15 * time.Minute, 90
	partialClearAfter, partialClearIntervals = time.Minute, 6
)

// partialOutageHistory is what successive checks show about the holds of a partial outage.
//
// The age of the hold is no substitute. If a few percent of a busy account's recipients always fail, some retry can be
// waiting for its next check at all times, although the account is partly down only for moments.
type partialOutageHistory struct {
	// since is the first of the consecutive checks that found the account partly down, or zero. seenAt is the latest.
	since, seenAt time.Time
	lasting       bool
}

// next returns the history after one more check.
func (h partialOutageHistory) next(a alarm.AccountView, now time.Time) partialOutageHistory {
	if !a.PartlyDown {
		h.since = time.Time{}
		if now.Sub(h.seenAt) >= min(partialClearIntervals*a.ProbeInterval, partialClearAfter) {
			h.lasting = false
		}
		return h
	}
	if h.since.IsZero() {
		h.since = now
	}
	h.seenAt = now
	if now.Sub(h.since) >= min(partialAlarmIntervals*a.ProbeInterval, partialAlarmAfter) {
		h.lasting = true
	}
	return h
}

// hasLastingPartialOutage reports whether an operator must be told that many of an account's requests fail. The holds
// prevent the losses that would otherwise make its types fail. A backup is no reason to stay silent unless the failover
// is forced, because scattered failures may never open the circuit breaker.
func (f facts) hasLastingPartialOutage(id account.Key) bool {
	isBypassed := f.Accounts[id].Forced && f.hasWorkingBackup(id)
	return f.histories[id].partialOutage.lasting && f.isWatched(id) && !isBypassed
}

func (f facts) partialOutageProblem(id account.Key) Problem {
	p := newAccountProblem(PartialOutage, id)
	backup := f.backupOf(id)
	backupIsPartlyDown := f.Accounts[backup].PartlyDown || f.histories[backup].partialOutage.lasting
	if f.hasWorkingBackup(id) && !backupIsPartlyDown {
		p.Remedy += ", or set failover.force: true on the account and reload, and remove it after the recovery"
	}
	return p
}
