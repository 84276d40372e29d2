package delivery

import (
	"context"
	"math"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/batch"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// writeAccepts stores a batch. It reserves slots as late as possible, because queued notifications that held them would
// leave none for others, whose deliveries would then need a separate lease.
func (e *Engine) writeAccepts(ctx context.Context, batch []*acceptance) ([]ledger.Stored, error) {
	intents, now := make([]ledger.Intent, len(batch)), clock.Read()
	for i, a := range batch {
		if a.leaseStart.Time().IsZero() { // a retry must repeat the first write, which may have committed
			a.slots, a.leaseStart = e.reserveSlots(a.intent, now), now
		}
		intents[i] = *a.intent
	}
	stored, err := e.ledger.Accept(ctx, intents)
	e.health.RecordAccept(err)
	e.health.Failures.RecordBatch(intents, stored, err)
	return stored, err
}

// reserveSlots reserves room in the account's concurrency limit for each new delivery, and returns their accounts. It
// stops at the first delivery that cannot start now. It sets in.Lease so that the ledger leases the reserved deliveries
// in the same commit that stores them.
func (e *Engine) reserveSlots(in *ledger.Intent, now clock.Reading) []*liveAccount {
	if !leaseOnAccept || !in.SendAt.IsZero() || in.IsCancellation() {
		return nil
	}
	if e.draining.Load() || e.unwritten.Load() > 0 || e.pauses.Stale(now) {
		return nil
	}
	var slots []*liveAccount
	for i := range in.Deliveries {
		if _, why := deferredUntil(in, i, e.ledger.Clock.FromLocal(now.Time())); why != notifier.ReasonNone {
			break
		}
		if in.Deliveries[i].Terms.Fanout {
			break // only Ledger.Lease checks whether the fan-out was cancelled
		}
		lane := in.Deliveries[i].Lane
		a := e.accounts()[account.KeyOf(lane)]
		if e.pauses.Paused(&notifier.Delivery{Tenant: in.Tenant, Type: in.Type, Order: in.Order, Lane: lane}) || !a.Reserve(lane.Priority) {
			break
		}
		slots = append(slots, a)
	}
	if len(slots) > 0 {
		in.Lease = ledger.FirstLease{Owner: e.owner, Count: len(slots)}
	}
	return slots
}

// scheduleUnleased schedules the accounts' dispatchers to lease the deliveries that were not leased when the notification
// was stored.
func (e *Engine) scheduleUnleased(in *ledger.Intent, stored *ledger.Stored) {
	due := time.Now()
	if !in.SendAt.IsZero() {
		due = e.ledger.Clock.ToLocal(in.SendAt)
	}
	for i := len(stored.Leased); i < len(in.Deliveries); i++ {
		if _, why := deferredUntil(in, i, stored.AcceptedAt); why != notifier.ReasonNone {
			continue // the poll or the route wakes the dispatcher
		}
		lane := in.Deliveries[i].Lane
		a := e.accounts()[account.KeyOf(lane)]
		if !a.MayCall(false, time.Now()) && !in.SendAt.After(stored.AcceptedAt) {
			a.recordQueued(new(ledger.Accepted(in, i, stored.ID, stored.AcceptedAt)))
		}
		a.DueAt(lane.Priority, due)
	}
}

// acceptBatcher selects the batcher for a notification by its priority and attachment size.
func (e *Engine) acceptBatcher(in *ledger.Intent) *batch.Batcher[*acceptance, ledger.Stored] {
	switch {
	case in.ReplayOnly:
		return e.accepts
	case attachment.Size(in.Attachments) > maxSharedFiles:
		return e.uploads
	case in.Deliveries[0].Lane.Priority == notifier.PriorityHigh:
		return e.urgent
	}
	return e.accepts
}

// maxAcceptDelay is the longest that new notifications are held back to let sending catch up.
const maxAcceptDelay = 100 * time.Millisecond

// acceptLimit returns how many new notifications the next ledger write may store.
//
// It returns 0, which briefly delays acceptance, while more than one batch of attempts is waiting
// for permits. Letting sending catch up saves work, because a delivery that cannot start at once
// needs an extra ledger write later. At other times there is no limit.
func (e *Engine) acceptLimit() int {
	timedOut := !e.acceptDelayedAt.IsZero() && time.Since(e.acceptDelayedAt) >= maxAcceptDelay
	if timedOut || e.permits.CountQueued((*attempt).expectsPermitSoon) <= permitBatch {
		e.acceptDelayedAt = time.Time{}
		return math.MaxInt
	}
	if e.acceptDelayedAt.IsZero() {
		e.acceptDelayedAt = time.Now()
		time.AfterFunc(maxAcceptDelay, e.accepts.Wake) // requestPermits normally wakes the batcher sooner
	}
	return 0
}
