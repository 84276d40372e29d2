package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/repair"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
)

// This file connects attempts and requests to the journal, which repairs a restored ledger. Package repair has the rules.

// initRepair needs the engine's other services.
func (e *Engine) initRepair() (err error) {
	e.repair, err = repair.New(repair.Config{
		Journal: e.cfg.Journal, Secret: e.cfg.LinkSecret, Ledger: e.ledger, Pauses: e.pauses, Health: e.health, Rules: e.rules.Load,
		CheckedMark: e.monitor.CheckedMark, AddUnstored: e.addUnstored, RecordChanges: e.recordRepair, Log: e.log,
	})
	if err != nil {
		return err
	}
	e.suppressions.Unstored.Journal = e.repair.KeepUnstored
	e.receipts.Journal = e.repair.RecordReceipt
	return nil
}

func (e *Engine) addUnstored(u *journal.Unstored, done func()) {
	if u.Receipt != nil {
		e.receipts.AddJournaledChoice(u, done)
	} else {
		e.suppressions.AddJournaledUnsubscribe(u, done)
	}
}

func (e *Engine) recordRepair(changes *route.Result) {
	for i := range changes.Ended {
		e.stats.RecordSwept(&changes.Ended[i])
	}
	for _, lane := range changes.Started {
		if a := e.accounts()[account.KeyOf(lane)]; a != nil {
			a.DueAt(lane.Priority, time.Now())
		}
	}
}

// repairAccepted ends the deliveries of a request that was submitted again after a restore, if they were sent, cancelled
// or erased before. A failure only delays that until their leases.
func (e *Engine) repairAccepted(ctx context.Context, a *acceptance) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), store.Timeout)
	defer cancel()
	if _, err := e.repair.ApplyLostRecords(ctx, a.intent.Tenant, a.intent.Key, a.result.ID); err != nil {
		e.log.Warn("failed to check a request against the journal", "notification", a.result.ID.String(), "err", err)
	}
}

// stopIfJournaled stops a delivery that the journal shows as sent, cancelled or erased before a restore. The repair has
// then ended it, so the attempt writes nothing.
func (at *attempt) stopIfJournaled(ctx context.Context) *stop {
	l := at.lease
	if !at.e.repair.HasLostRecords() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, at.timeLeft()/2))
	defer cancel()
	finished, err := at.e.repair.ApplyLostRecords(ctx, l.Tenant, l.Key, l.ID.Notification)
	switch {
	case err != nil:
		at.e.log.Warn("delivery postponed: cannot check it against the journal", "delivery", l.ID.String(), "err", err)
		return requeueForLedger()
	case int(l.ID.Ordinal) < len(finished) && finished[l.ID.Ordinal]:
		return &stop{}
	}
	return nil
}

// journalEnd records in the journal how the attempt has left its delivery. mayHaveArrived is about the attempt's own call.
func (at *attempt) journalEnd(state notifier.State, reason notifier.Reason, mayHaveArrived bool) {
	failed := state == notifier.StateRejected || state == notifier.StateDead
	switch {
	case state == notifier.StateSent, state == notifier.StateUnknown, failed && at.call.began():
		at.e.repair.RecordResult(at.lease, &at.journal, state, reason)
	case !mayHaveArrived:
		at.e.repair.RecordUnsent(&at.journal)
	}
}
