package status

import (
	"fmt"
	"time"
)

// A partial outage is reported once every check of a period has found it, and until no check of a shorter period has.
// Both periods shrink with a breaker.probe below the default.
const (
	partialAlarmAfter, partialAlarmIntervals = 15 * time.Minute, 90
	partialClearAfter, partialClearIntervals = time.Minute, 6
)

const partialOutageRemedy = "held retries are sent automatically after the provider recovers; " +
	"until then, pause the claim_first types that can wait"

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
func (h partialOutageHistory) next(a Account, now time.Time) partialOutageHistory {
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
func (f facts) hasLastingPartialOutage(id AccountID) bool {
	isBypassed := f.Accounts[id].View.Forced && f.hasWorkingBackup(id)
	return f.histories[id].partialOutage.lasting && f.isWatched(id) && !isBypassed
}

func (f facts) partialOutageProblem(id AccountID) Problem {
	p := Problem{
		Subject:    Subject{Account: id},
		Summary:    fmt.Sprintf("Retries on %s are waiting, because many requests to a provider fail", id.Channel),
		Detail:     fmt.Sprintf("Retries are waiting for %s, because many requests to its provider fail", id),
		Remedy:     partialOutageRemedy,
		PartlyDown: true,
	}
	backup := f.backupOf(id)
	backupIsPartlyDown := f.Accounts[backup].PartlyDown || f.histories[backup].partialOutage.lasting
	if f.hasWorkingBackup(id) && !backupIsPartlyDown {
		p.Remedy += ", or set failover.force: true on the account and reload, and remove it after the recovery"
	}
	return p
}
