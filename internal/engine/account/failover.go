package account

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
)

// While an account (the primary) is failed over, its backup's dispatcher also leases from its lanes.
// The backup's limits apply to those attempts. Each process decides on its own, which is safe
// because the ledger leases a delivery to one worker at a time.

const (
	// throttleTolerance is how long an account may be throttled without a success before it fails over.
	throttleTolerance = 30 * time.Second
	// maxProbeTokenWait is the longest wait for a rate limit token for which a probe still counts as imminent.
	maxProbeTokenWait = 100 * time.Millisecond
)

// failover links an account to its backup.
type failover struct {
	backup          *Account
	name            string
	enabled, forced atomic.Bool
}

// SupportsFailover reports whether a channel's addresses are valid with any provider.
func SupportsFailover(ch notifier.Channel) bool {
	return ch == notifier.ChannelEmail || ch == notifier.ChannelSMS
}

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
	return a.CanFailOver() &&
		(a.failover.forced.Load() || a.breaker.currentState() != BreakerClosed || a.throttle.stalledFor(now) >= throttleTolerance)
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
	if _, probe, _ := a.breaker.checkAdmission(now); !probe || !a.MayCall(true, now) {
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
