package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/store"
)

const (
	// pollInterval is how often the ledger is polled for due deliveries.
	pollInterval = time.Second
	// busyPollInterval is the shorter polling interval used while deliveries are due and this
	// node has spare capacity. It lets the node take over work quickly from a busier node.
	busyPollInterval = 150 * time.Millisecond
)

// pollLoop notifies the dispatchers of deliveries that this process did not schedule itself,
// such as those accepted by other nodes or before a restart. It runs until ctx is done.
func (e *Engine) pollLoop(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for clock.Wait(ctx, timer.C) {
		e.checkStalls()
		e.updateFailovers(ctx)
		lanes, err := store.Query(ctx, e.ledger.Lanes)
		if err != nil && ctx.Err() == nil {
			e.log.Error("failed to poll for due deliveries", "err", err)
		}
		e.health.Failures.Record(store.OpPoll, err)
		e.recordLeaseBlockers()
		wait, now := pollInterval, e.ledger.Clock.Now()
		var missing []string
		for lane, due := range lanes {
			key := account.KeyOf(lane)
			a := e.accounts()[key]
			if a == nil {
				missing = append(missing, "account:"+key.String())
				continue
			}
			if !e.cfg.SoleOwner && !due.After(now) && a.CouldLease() {
				wait = busyPollInterval
			}
			e.unpark(ctx, a, lane)
			a.DueAt(lane.Priority, e.ledger.Clock.ToLocal(due))
		}
		if err == nil {
			e.setMissingAccounts(missing)
		}
		timer.Reset(wait)
	}
}

var errLeasingStopped = errors.New("leasing is stopped until it succeeds; its error is logged separately")

// recordLeaseBlockers records the conditions under which dispatchOnce does not even try to lease.
func (e *Engine) recordLeaseBlockers() {
	record := func(op store.Operation, blocked bool) {
		var err error
		if blocked {
			err = errLeasingStopped
		}
		e.health.Failures.Record(op, err)
	}
	record(store.OpOutcome, e.unwritten.Load() > 0)
	record(store.OpPauses, e.pauses.Stale(clock.Read()))
}

// setMissingAccounts records the accounts that have pending deliveries but are not
// configured. Those deliveries wait until the account is configured again or they expire.
func (e *Engine) setMissingAccounts(accounts []string) {
	slices.Sort(accounts)
	accounts = slices.Compact(accounts)
	if last := e.missingAccounts.Swap(&accounts); len(accounts) > 0 && (last == nil || !slices.Equal(*last, accounts)) {
		e.log.Warn("deliveries are waiting for accounts that are not configured", "accounts", accounts)
	}
}
