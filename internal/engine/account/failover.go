package account

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// While an account (the primary) is failed over, its backup's dispatcher also leases from its lanes.
// The backup's limits apply to those attempts. Each process decides on its own, which is safe
// because the ledger leases a delivery to one worker at a time.

const (
	// maxProbeSpacing limits how many deliveries go to the backup between two probes that can lose their message.
	maxProbeSpacing = 1024
	// maxProbeTokenWait is the longest wait for a rate limit token for which a probe still counts as imminent.
	maxProbeTokenWait = 100 * time.Millisecond
)

// failover links an account to its backup.
type failover struct {
	backup          *Account
	name            string
	enabled, forced atomic.Bool
	// With little traffic, every message would be a probe, and each one that cannot be resent could be lost.
	// probeSpacing is how many such messages go to the backup between two of them that probe. It doubles with
	// each loss. untilRiskyProbe counts down to the next one.
	probeSpacing, untilRiskyProbe atomic.Int32
}

func (f *failover) resetLostProbes() {
	f.probeSpacing.Store(0)
	f.untilRiskyProbe.Store(0)
}

// RecordLostProbe records that a probe may have lost a message that cannot be resent.
func (a *Account) RecordLostProbe() {
	if f := a.failover; f != nil {
		f.probeSpacing.Store(min(max(2*f.probeSpacing.Load(), 2), maxProbeSpacing))
		f.untilRiskyProbe.Store(f.probeSpacing.Load())
	}
}

// RecordSparedProbe records that the backup has finished a delivery that could have been lost as a probe.
func (a *Account) RecordSparedProbe() {
	if a.failover.untilRiskyProbe.Load() > 0 {
		a.failover.untilRiskyProbe.Add(-1)
	}
}

// AllowsRiskyProbe reports whether a message that cannot be resent may be a probe although the backup could send it.
func (a *Account) AllowsRiskyProbe() bool { return a.failover.untilRiskyProbe.Load() <= 0 }

// BackupWorks reports whether the account has a backup that can send now.
func (a *Account) BackupWorks(now time.Time) bool {
	if !a.CanFailOver() {
		return false
	}
	b := a.failover.backup
	return !b.Paused() && b.MayCall(false, now) && !b.Stalled(now)
}

// BackupMayRetry reports whether the backup may retry a delivery that failed on it at the given local time. The
// account, which may have recovered, gets its turn first. lastChance is true if one more failure could end the delivery.
func (a *Account) BackupMayRetry(failedAt time.Time, lastChance bool, now time.Time) bool {
	a.breaker.mu.Lock()
	failedSince := a.breaker.failedAt.After(failedAt)
	a.breaker.mu.Unlock()
	switch {
	case failedSince || a.isForced():
		return true
	case lastChance && !a.Stalled(now):
		return false
	}
	return now.Sub(failedAt) >= a.breaker.probeInterval() || a.failover.backup.stall.sentAt.load().After(failedAt)
}

// UntilProbe returns the time until the account's next probe, or zero if none is scheduled.
func (a *Account) UntilProbe(now time.Time) time.Duration {
	_, _, sleep := a.breaker.checkAdmission(now)
	return sleep
}

// SupportsFailover reports whether a channel's addresses are valid with any provider.
func SupportsFailover(ch notifier.Channel) bool { return channeltable.Rows[ch].Portable }

// CheckBackup returns an error if the account named primary may not fail over to its backup. backupOf
// has an entry for each of the channel's accounts, whose value is the name of its backup or "".
func CheckBackup(ch notifier.Channel, primary string, backupOf map[string]string) error {
	backup := backupOf[primary]
	next, exists := backupOf[backup]
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(backupOf)), func(name string) bool { return name == primary })
	switch {
	case !SupportsFailover(ch):
		return fmt.Errorf("%s accounts cannot fail over: only email and sms accounts can", ch)
	case len(others) == 0:
		return fmt.Errorf("failover requires a second %s account: add one and name it here", ch)
	case backup == primary:
		return fmt.Errorf("an account cannot be its own backup; allowed: %s", strings.Join(others, ", "))
	case backup == "":
		return fmt.Errorf("the name of the backup account is required; allowed: %s", strings.Join(others, ", "))
	case !exists:
		return fmt.Errorf("unknown %s account %q; allowed: %s", ch, backup, strings.Join(others, ", "))
	case next != "":
		return fmt.Errorf("account %q fails over too, but a backup cannot have a backup: remove one of the two settings", backup)
	}
	return nil
}

// SetBackup gives the account a backup with the given name. Call it before the account is used.
// The account does not fail over until EnableFailover is called.
func (a *Account) SetBackup(name string, backup *Account) {
	a.failover = &failover{backup: backup, name: name}
}

// EnableFailover sets whether an account with a backup may fail over.
func (a *Account) EnableFailover(enabled bool) { a.setFailoverFlag(&a.failover.enabled, enabled) }

// ForceFailover sets whether an account with a backup fails over regardless of its health.
func (a *Account) ForceFailover(forced bool) { a.setFailoverFlag(&a.failover.forced, forced) }

func (a *Account) setFailoverFlag(flag *atomic.Bool, value bool) {
	if flag.Swap(value) != value {
		a.offerDueLanes(time.Now())
		a.wake()
	}
}

// CanFailOver reports whether the account has a backup and failover is enabled.
func (a *Account) CanFailOver() bool { return a.failover != nil && a.failover.enabled.Load() }

func (a *Account) isForced() bool { return a.CanFailOver() && a.failover.forced.Load() }

// FailedOver reports whether the account's deliveries go to its backup.
func (a *Account) FailedOver(now time.Time) bool {
	return a.CanFailOver() && (a.failover.forced.Load() || a.breaker.currentState() != BreakerClosed)
}

// offerDueLanes tells the backup which lanes have deliveries, if the account is failed over.
func (a *Account) offerDueLanes(now time.Time) {
	if !a.FailedOver(now) {
		return
	}
	a.mu.Lock()
	due := maps.Clone(a.due)
	a.mu.Unlock()
	for lane, t := range due {
		a.failover.backup.DueAt(lane, t)
	}
}

// AwaitsProbe reports whether the account's dispatcher is about to choose a probe from the lane. The
// backup must wait for that, or it could take every delivery and the breaker would never close.
func (a *Account) AwaitsProbe(lane notifier.Priority, now time.Time) bool {
	if !a.ProbeDue(now) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	hasToken := a.rateLimit == nil || a.rateLimit.timeUntilTokens(notifier.PriorityHigh, now) <= maxProbeTokenWait
	return a.choosingProbe || hasToken && a.isDue(lane, now) && a.unusedSlots() > 0
}

// WaitReason returns why the deliveries in the account's lanes cannot be sent, and until when. It is
// like ShutBy, but describes the backup while the account is failed over.
func (a *Account) WaitReason(now time.Time) (why notifier.Reason, until time.Time) {
	switch {
	case !a.FailedOver(now):
		return a.ShutBy(now)
	case a.failover.backup.Paused():
		return notifier.ReasonPaused, time.Time{}
	}
	return a.failover.backup.ShutBy(now)
}
