// Package fallback moves a notification with "route: first" on to its next channel, for example
// from push to SMS.
//
// A worker triggers the move when it ends a delivery. The sweep triggers it when a channel times
// out, because no worker may ever pick up a delivery whose provider is down. The ledger makes the
// decision in both cases, so a missed trigger only causes a delay.
package fallback

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/route"
)

const (
	// dueBatch is how many notifications with a due route are read from the ledger at a time.
	dueBatch = 256
	// concurrency limits how many routes the sweep updates at once, so that database connections
	// remain available for sending.
	concurrency = 8
	// failoverDelay is how long after a failure an account may take to fail over. If it has not by then, the failure
	// concerned only that delivery.
	failoverDelay = time.Minute
)

// Advancer moves notifications on to the next channel of their route, and wakes the dispatcher
// that sends on that channel.
type Advancer struct {
	// Router is nil if the ledger does not support routes.
	Router   store.Router
	Accounts account.Set
	Pauses   *pause.Manager
	Stats    *stats.Recorder
	Log      *slog.Logger
	// Before and After run around each ledger write, so that tests can crash the process there.
	Before, After func()

	// failedOver maps an account.Key to the time.Time at which the sweep last found the account failed over.
	failedOver sync.Map
}

// Advance moves a notification on to its next channel if its route requires that. It returns
// false if the route could not be checked, in which case the sweep tries again later. With
// reopen, it also evaluates a notification whose route has ended or that has none.
func (a *Advancer) Advance(ctx context.Context, id notifier.ID, reopen bool) bool {
	if a.Router == nil {
		return true
	}
	// Do nothing while the cached pauses are out of date. A delivery that is only paused could be
	// mistaken for one that timed out, and the next channel would start too early.
	if a.Pauses.Stale(clock.Read()) {
		return false
	}
	a.Before()
	writeCtx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	result, err := a.Router.AdvanceRoute(writeCtx, id, route.Options{Paused: a.Pauses.Paused, Failing: a.isFailing, Covered: a.isCovered, Reopen: reopen})
	a.After()
	if err != nil {
		if ctx.Err() == nil {
			a.Log.Error("failed to advance route", "notification", id.String(), "err", err)
		}
		return false
	}
	for i := range result.Ended {
		a.Stats.RecordSwept(&result.Ended[i])
	}
	for _, d := range result.Created {
		a.Stats.RecordRedrive(d.Tenant, d.Type, d.Lane.Channel)
	}
	for _, lane := range result.Started {
		if next := a.Accounts[account.KeyOf(lane)]; next != nil {
			next.DueAt(lane.Priority, time.Now())
		}
	}
	return true
}

// isFailing reports whether a lane's account is missing from this node's configuration, or is currently blocked
// and has no working backup.
func (a *Advancer) isFailing(lane notifier.Lane) bool {
	provider := a.Accounts[account.KeyOf(lane)]
	if provider == nil {
		return true
	}
	reason, _ := provider.WaitReason(time.Now())
	return reason != notifier.ReasonNone && !provider.BackupWorks(time.Now())
}

// isCovered implements route.Options.Covered. A failure is covered if the account has been failed over since, or may
// still fail over because of it.
func (a *Advancer) isCovered(lane notifier.Lane, age time.Duration) bool {
	key, now := account.KeyOf(lane), time.Now()
	if provider := a.Accounts[key]; provider == nil || !provider.BackupWorks(now) {
		return false
	}
	last, ok := a.failedOver.Load(key)
	return age < failoverDelay || ok && now.Sub(last.(time.Time)) <= age
}

// AdvanceDue updates every route that is due for a check, starting its next channel if necessary.
// It starts no new work after timeLimit, so that a backlog does not hold up the rest of the
// sweep.
func (a *Advancer) AdvanceDue(ctx context.Context, timeLimit time.Duration) {
	if a.Router == nil {
		return
	}
	for key, provider := range a.Accounts {
		if now := time.Now(); provider.FailedOver(now) {
			a.failedOver.Store(key, now)
		}
	}
	for deadline := time.Now().Add(timeLimit); ; {
		ids, err := store.Query(ctx, func(ctx context.Context) ([]notifier.ID, error) { return a.Router.DueRoutes(ctx, dueBatch) })
		if err != nil && ctx.Err() == nil {
			a.Log.Error("failed to read due routes", "err", err)
		}
		if a.advanceAll(ctx, ids, deadline) < dueBatch {
			return
		}
	}
}

// advanceAll updates the routes of the given notifications until the deadline, and returns the
// number of successful updates. Each goroutine tries one route even after the deadline, so that a
// slow ledger cannot stop all progress.
func (a *Advancer) advanceAll(ctx context.Context, ids []notifier.ID, deadline time.Time) int {
	// All nodes read the same list. A random order keeps them from queuing for the same locks.
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	var workers sync.WaitGroup
	var advanced atomic.Int64
	for first := range min(concurrency, len(ids)) {
		workers.Go(func() {
			for i := first; i < len(ids) && (i == first || time.Now().Before(deadline)); i += concurrency {
				if a.Advance(ctx, ids[i], false) {
					advanced.Add(1)
				}
			}
		})
	}
	workers.Wait()
	return int(advanced.Load())
}
