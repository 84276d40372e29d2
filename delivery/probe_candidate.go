package delivery

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/failover"
	"github.com/notifier/notifier/internal/engine/account/receivers"
	"github.com/notifier/notifier/internal/engine/risk"
)

// candidate is an attempt that was leased in the search for a probe, and has not started yet.
type candidate struct {
	*attempt
	// onBackup is set once backupWouldSend has read it.
	onBackup failover.BackupRecord
}

// assess sets the attempt's risk and heldFor. A held retry is never a probe. forBackup is true for a
// last retry that the backup is ready to send. Holding it would hide it from the backup, which yields to every search
// for a probe.
func (c *candidate) assess() (forBackup bool) {
	c.assessRisk()
	if c.risk != risk.LastRetry {
		return false
	}
	if c.backupWouldSend() {
		return true
	}
	c.heldFor = c.account.LastRetries.Hold(c.describeLastRetry())
	return false
}

// backupWouldSend reports whether the backup would send the delivery at once, even as a last retry.
func (c *candidate) backupWouldSend() bool {
	a := c.account
	now := time.Now()
	if !a.Failover.BackupWorks(now) || a.backup.MayWasteRetry(now) {
		return false
	}
	check := checkBackup(&c.leasedDelivery, a.backup)
	c.onBackup = check.record
	return a.Failover.Decide(check.describe(), time.Now()) == failover.SendOnBackup
}

// isSavedForBackup reports whether the delivery should be left to the backup. It reads the ledger only if that matters.
func (c *candidate) isSavedForBackup() bool {
	a := c.account
	assumed := backupCheck{ld: &c.leasedDelivery, record: c.onBackup}
	if !a.Failover.SavesForBackup(assumed.describe(), time.Now()) {
		return false
	}
	check := checkBackup(&c.leasedDelivery, a.backup)
	return a.Failover.SavesForBackup(check.describe(), time.Now())
}

// isBetterThan ranks probe candidates. With many origins, receivers.ProbeRotation decides first. Otherwise, it only
// breaks ties between the tenants of one type, whose probes cost the same.
func (c *candidate) isBetterThan(other *candidate, canLose bool) bool {
	byRotation := c.account.probes.Compare(c.describeForRotation(), other.describeForRotation())
	if account.HasManyOrigins(c.account.key.Channel) && byRotation != 0 {
		return byRotation < 0
	}
	if byRisk := risk.CompareProbes(c.describe(), other.describe(), canLose); byRisk != 0 {
		return byRisk < 0
	}
	return byRotation < 0 && c.lease.Type == other.lease.Type
}

// isIdeal reports whether no delivery can be a better probe.
func (c *candidate) isIdeal(canLose bool) bool {
	return risk.CompareProbes(c.describe(), risk.Probe{}, canLose) == 0
}

// isSafe reports whether a failed probe would be the delivery's first unknown outcome, and cannot cause its loss.
func (c *candidate) isSafe() bool { return c.isIdeal(true) }

func (c *candidate) describe() risk.Probe {
	limit := c.endedBy()
	if limit == risk.NoLimit && risk.HasCooldown(&c.lease.Delivery) {
		limit = risk.CapLimit // a failed probe would leave it one retry, in a backoff that can outlast the outage
	}
	return risk.Probe{
		Limit:      limit,
		ClaimFirst: c.lease.Order == notifier.OrderClaimFirst,
		LastRetry:  c.risk == risk.LastRetry,
		Expiring:   c.timeLeftToSend() <= risk.DeadlineMargin(c.account.ProbeInterval()),
		Refused:    c.lease.Fails > c.lease.Maybe,
		Stopped:    c.needsLiveCheck() && c.account.LiveCheck.Failure() != "",
		Unknowns:   c.lease.Maybe,
	}
}

func (c *candidate) describeForRotation() receivers.ProbeCandidate {
	return receivers.ProbeCandidate{
		Group:       receivers.ProbeGroup{Tenant: c.lease.Tenant, Type: c.lease.Type},
		OnlyAttempt: c.visit.OnlyAttempt,
		Failures:    c.visit.Failures,
	}
}
