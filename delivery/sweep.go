package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
)

const (
	sweepInterval = time.Second
	sweepBatch    = 500
)

// recoverAtStartup recovers the deliveries that crashed processes had leased, and then loads
// in-memory frequency cap counts from the ledger. Recovery comes first because it may end
// deliveries as unknown, and those must be included in the counts.
func (e *Engine) recoverAtStartup(ctx context.Context) error {
	if err := e.sweep(ctx, e.cfg.SoleOwner); err != nil {
		return err
	}
	// Only in-memory frequency caps need loading. Counts kept in Redis survive a restart of this
	// process.
	if window := e.monitor.Retention.CapWindow(); e.cfg.SoleOwner && window > 0 {
		return e.monitor.LoadCaps(ctx, window)
	}
	return nil
}

// sweepLoop cleans up expired leases and deliveries every second until ctx is done.
func (e *Engine) sweepLoop(ctx context.Context) {
	for tick, running := time.Tick(sweepInterval), true; running; running = clock.Wait(ctx, tick) {
		err := e.sweep(ctx, false)
		if err != nil && ctx.Err() == nil {
			e.log.Error("sweep failed", "err", err)
		}
		e.health.Failures.Record(store.OpSweep, err)
	}
}

// sweep cleans up expired leases and permits, advances due routes and ends expired
// deliveries. If allLeases is true, it treats every lease as expired.
func (e *Engine) sweep(ctx context.Context, allLeases bool) error {
	leases := func(ctx context.Context) ([]notifier.Swept, error) { return e.ledger.Sweep(ctx, sweepBatch, allLeases) }
	expired := func(ctx context.Context) ([]notifier.Swept, error) { return e.ledger.Expire(ctx, sweepBatch) }
	err := sweepInBatches(ctx, "sweep leases", leases, func(s *notifier.Swept) { e.handleExpiredLease(ctx, s) })
	e.routes.AdvanceDue(ctx, sweepInterval)
	return errors.Join(err, sweepInBatches(ctx, "expire deliveries", expired, e.stats.RecordSwept))
}

// sweepInBatches repeats query until it returns less than a full batch, and calls handle for each delivery.
func sweepInBatches(ctx context.Context, name string, query func(context.Context) ([]notifier.Swept, error), handle func(*notifier.Swept)) error {
	for {
		swept, err := store.Query(ctx, query)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for i := range swept {
			handle(&swept[i])
		}
		if len(swept) < sweepBatch {
			return nil
		}
	}
}

// handleExpiredLease follows up on a delivery that the ledger has requeued or ended because
// its lease or permit expired.
func (e *Engine) handleExpiredLease(ctx context.Context, s *notifier.Swept) {
	e.stats.LeasesLapsed.WithLabelValues(s.Type, string(s.Order)).Inc()
	if !stats.IsFailure(s.State) { // RecordEnd logs failures
		e.log.Warn("lease expired", "delivery", s.ID.String(), "fence", s.Fence, "state", string(s.State), "reason", string(s.Reason))
	}
	if s.Repeats {
		e.stats.RecordPossibleDuplicate(s.Type, s.Lane.Channel, stats.CauseLeaseLapsed)
	}
	if !s.State.Finished() {
		if a := e.accounts()[account.KeyOf(s.Lane)]; a != nil {
			a.DueAt(s.Lane.Priority, time.Now())
		}
		return
	}
	if s.Order == notifier.OrderClaimFirst && s.State == notifier.StateUnknown {
		e.writeSweptTombstones(ctx, s)
	}
	if a := e.accounts()[account.KeyOf(s.Lane)]; a != nil && a.backup != nil {
		// The log must name the account of the lost call, which only the timeline has.
		if _, d, err := e.ledger.LoadDelivery(ctx, s.ID); err == nil && len(d.Attempts) > 0 {
			s.Lane.Account = d.Attempts[len(d.Attempts)-1].Account
		}
	}
	e.stats.RecordSwept(s)
}

// writeSweptTombstones prevents a second send of a claim_first delivery, or of another hop of its
// route, if the ledger is later restored from a backup.
func (e *Engine) writeSweptTombstones(ctx context.Context, s *notifier.Swept) {
	n, err := store.Query(ctx, func(ctx context.Context) (*notifier.Notification, error) {
		return e.ledger.Notification(ctx, s.Tenant, s.ID.Notification)
	})
	if err != nil {
		// The expiry is unknown, and claim_first prefers a tombstone that lasts too long to a duplicate.
		e.log.Warn("failed to read a swept delivery; its tombstone ignores its expiry and route", "delivery", s.ID.String(), "err", err)
		e.coord.WriteSweptTombstone(ctx, s, e.owner)
		return
	}
	if s.RedriveOf == (notifier.DeliveryID{}) { // a redrive can expire after its notification
		s.Tombstone = min(s.Tombstone, coord.MaxTTL(n.ExpiresAt, s.Tombstone, e.ledger.Clock.Now()))
	}
	e.coord.WriteSweptTombstone(ctx, s, e.owner)
	if s.Hop > 0 {
		e.coord.WriteSweptRouteTombstone(ctx, s, n, e.owner)
	}
}
