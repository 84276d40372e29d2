package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
)

// While an account is failed over, its backup borrows deliveries from its lanes. A borrowed delivery
// keeps its ID, lane, claim and cap unit, and its attempt takes the usual steps. A claim_first
// delivery can be leased only while it is provably unsent, so borrowing cannot duplicate it. The
// lease's owner records the backup; see notifier.Owner.Via.

const (
	// probeYield is how long a backup leaves a lane alone so that the primary can choose a probe.
	probeYield = 20 * time.Millisecond
	// minPrimaryWait and maxPrimaryWait limit how long a delivery that the backup cannot send is postponed at a time.
	minPrimaryWait = time.Second
	maxPrimaryWait = time.Minute
)

// linkBackups connects the accounts that have a failover setting to their backups.
func linkBackups(cfg *Config, accounts map[account.Key]*liveAccount) error {
	for ch, byName := range cfg.Accounts {
		backupOf := map[string]string{}
		for name, a := range byName {
			backupOf[name] = a.Failover.To
		}
		for name, a := range byName {
			if a.Failover == (channels.FailoverConfig{}) {
				continue
			}
			primary := accounts[account.Key{Channel: ch, Name: name}]
			if err := account.CheckBackup(ch, name, backupOf); err != nil {
				return fmt.Errorf("account %s: %w", primary.key, err)
			}
			backup := accounts[account.Key{Channel: ch, Name: a.Failover.To}]
			primary.backup, backup.primaries, backup.turns = backup, append(backup.primaries, primary), map[notifier.Priority]int{}
			primary.SetBackup(a.Failover.To, backup.Account)
			primary.ForceFailover(a.Failover.Force)
		}
	}
	return nil
}

// ForceFailover changes Failover.Force of an account. It has no effect on an account without a backup.
func (e *Engine) ForceFailover(ch notifier.Channel, name string, force bool) {
	if a := e.accounts[account.Key{Channel: ch, Name: name}]; a != nil && a.backup != nil {
		a.ForceFailover(force)
	}
}

// updateFailovers enables failover if the ledger allows it, and logs the accounts that have failed
// over or returned. It returns false if an unfinished upgrade prevents a configured failover.
func (e *Engine) updateFailovers(ctx context.Context) bool {
	check := sync.OnceValues(func() (bool, error) { return e.ledger.AllowsFailover(ctx) })
	ok := true
	for _, a := range e.accounts {
		if a.backup == nil {
			continue
		}
		// After an error, keep the previous state. The poll reports an unavailable ledger.
		if allowed, err := check(); err == nil {
			a.EnableFailover(allowed)
			ok = allowed
		}
		view := a.View(time.Now())
		switch failedOver := view.FailedOverTo != ""; {
		case failedOver && !a.loggedFailover:
			a.log.Warn("account failed over", "backup", view.FailedOverTo, "reason", string(view.Why), "forced", view.Forced)
		case !failedOver && a.loggedFailover:
			a.log.Info("failover ended", "backup", a.backup.key.Name)
		}
		a.loggedFailover = view.FailedOverTo != ""
	}
	return ok
}

// leaseAsBackup fills the slots from the lanes of a and of its primaries that are failed over. The
// accounts take turns at going first, so that no backlog starves another.
func (e *Engine) leaseAsBackup(a *liveAccount, slots account.Slots) (attempts []*work, err error) {
	now, sources := time.Now(), []*liveAccount{a}
	for _, primary := range a.primaries {
		switch {
		case !primary.FailedOver(now) || primary.Paused():
		case primary.AwaitsProbe(slots.Lane, now):
			a.DueAt(slots.Lane, now.Add(probeYield))
		default:
			sources = append(sources, primary)
		}
	}
	a.turns[slots.Lane]++
	for i := 0; i < len(sources) && slots.N > 0; i++ {
		leased, err := e.leaseFrom(sources[(a.turns[slots.Lane]+i)%len(sources)], a, slots)
		if err != nil && len(attempts) == 0 {
			return nil, err
		}
		attempts, slots.N = append(attempts, leased...), slots.N-len(leased)
	}
	if attempts = returnUnborrowable(attempts); slots.N == 0 {
		a.DueAt(slots.Lane, now) // there may be more, even if some slots are now unused
	}
	return attempts, nil
}

// returnUnborrowable requeues the borrowed deliveries that only their primary may send, and returns
// the other attempts. Ledger.Lease cannot filter them out. Doing so before the attempts start keeps
// them from using up the backup's rate limit and probes.
func returnUnborrowable(attempts []*work) []*work {
	var checks sync.WaitGroup
	for i, w := range attempts {
		if w.primary == nil || w.lease.Suppressed != "" || w.lease.Cancelled != notifier.ReasonNone {
			continue // precheck ends a suppressed or cancelled delivery without a call
		}
		checks.Go(func() {
			if err := w.checkBorrowable(w.account); err != nil {
				w.waitForPrimary(err)
				attempts[i] = nil
			}
		})
	}
	checks.Wait()
	return slices.DeleteFunc(attempts, func(w *work) bool { return w == nil })
}

// checkBorrowable returns the reason why backup must not send the delivery, or nil.
func (w *work) checkBorrowable(backup *liveAccount) error {
	d := &sentThrough(w.lease, backup).Delivery
	switch {
	case isTiedToAccount(d):
		return errors.New("the delivery uses resend_keyed, or its address names an account")
	case w.e.pauses.Paused(d):
		return errPaused
	}
	if checker, ok := backup.channel.(channels.AddressChecker); ok {
		if err := checker.CheckAddress(d.Address); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(store.Timeout, w.timeLeft()/4))
	defer cancel()
	if err := w.e.checkOptOut(ctx, d); err != nil {
		return err
	}
	checker, ok := backup.channel.(channels.CallChecker)
	if !ok {
		return nil
	}
	call := &channels.Call{Delivery: d, Fence: w.lease.Fence, Unsubscribe: w.e.suppressions.Link(d)}
	if d.Terms.Attachments {
		files, err := w.e.files.Open(ctx, d.ID.Notification)
		if err != nil {
			return err
		}
		defer w.e.files.Release(d.ID.Notification)
		call.Attachments = &files
	}
	return checker.CheckCall(call)
}

// isTiedToAccount reports whether no backup may ever send d. A keyed resend relies on every attempt
// reaching the same provider, and an address that names its account may be valid only there.
func isTiedToAccount(d *notifier.Delivery) bool {
	return d.Terms.KeyWindow > 0 || d.Address.Account != ""
}

// checkOptOut returns an error if an SMS recipient has replied STOP to a message of any type. The
// primary's provider would block the other types if they share a sender, but the backup's would not.
func (e *Engine) checkOptOut(ctx context.Context, d *notifier.Delivery) error {
	if d.Lane.Channel != notifier.ChannelSMS {
		return nil
	}
	stops, err := e.ledger.Suppressions(ctx, notifier.SuppressionFilter{Tenant: d.Tenant, Address: d.Address.Value, Cause: notifier.CauseStop, Limit: math.MaxInt32})
	if slices.ContainsFunc(stops, func(s notifier.Suppression) bool { return s.Channel == "" || s.Channel == d.Lane.Channel }) {
		return errors.New("the recipient has replied STOP")
	}
	return err
}

// waitForPrimary requeues a borrowed delivery that the backup cannot send. The delay grows with the
// delivery's age, because each such round costs two ledger writes.
func (w *work) waitForPrimary(cause error) {
	l := w.lease
	w.primary.log.Debug("delivery waits for its own account", "delivery", l.ID.String(), "err", stats.RedactError(cause, l.Address))
	reason, _ := w.primary.ShutBy(time.Now())
	delay := min(l.LeasedAt.Sub(l.SendAt)/4, l.ExpiresAt.Sub(l.LeasedAt)/2, maxPrimaryWait)
	w.requeue(notifier.Return{Reason: cmp.Or(reason, notifier.ReasonBreaker), After: max(delay, minPrimaryWait)})
}

// otherAccountCanRetry reports whether a delivery that was provably not sent needs no backoff: the
// account that it tried is now blocked, and another account may take it.
func (w *work) otherAccountCanRetry() bool {
	hasOther := w.primary != nil || w.account.CanFailOver() && !isTiedToAccount(&w.lease.Delivery)
	return hasOther && !w.account.MayCall(false, time.Now())
}

// isSavedForBackup reports whether a probe candidate should be left to the backup because it already
// has an unknown outcome. With little traffic, probes would otherwise use up its max_unknown.
func (w *work) isSavedForBackup() bool {
	a := w.account
	return w.lease.Maybe > 0 && a.CanFailOver() && !a.backup.Paused() && a.backup.MayCall(false, time.Now()) && w.checkBorrowable(a.backup) == nil
}

// sentThrough returns a copy of l whose lane names the account a.
func sentThrough(l *notifier.Leased, a *liveAccount) *notifier.Leased {
	moved := *l
	moved.Lane.Account = a.key.Name
	return &moved
}
