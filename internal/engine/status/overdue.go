package status

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/policy"
)

const (
	// OverdueAfter is how long a due delivery with high priority may wait. No other is overdue sooner.
	OverdueAfter = 5 * time.Minute
	// maxBatchDelay is the longest that one with normal priority may wait.
	maxBatchDelay = 30 * time.Minute
)

// waitedTooLong reports whether a delivery is overdue. types holds the policies that use its channel.
//
// A batch with normal priority may take a while at the account's rate limit. But the other types with that priority wait
// behind it, and must not expire unnoticed, so it is no excuse that the account keeps sending.
func waitedTooLong(waited time.Duration, priority notifier.Priority, types []*policy.Policy) bool {
	if waited < OverdueAfter || priority == notifier.PriorityBulk {
		return false
	}
	if priority == notifier.PriorityHigh {
		return true
	}
	limit := maxBatchDelay
	for _, p := range types {
		if p.Priority == notifier.PriorityNormal {
			limit = min(limit, p.ExpiresAfter/2)
		}
	}
	return waited >= limit
}

// typesOn returns the policies that use a channel. policies may be nil.
func typesOn(ch notifier.Channel, policies *policy.Set) (types []*policy.Policy) {
	if policies == nil {
		return nil
	}
	for _, name := range policies.Types() {
		p := policies.Policy(name)
		for _, used := range p.Channels {
			if used.Channel == ch {
				types = append(types, p)
			}
		}
	}
	return types
}

// ofTenantAccounts returns the overdue lanes and receipts of tenants' own accounts, which ofQueue omits. It judges only
// the current state, and omits the lanes that wait for a paused or stopped account. policies may be nil.
func ofTenantAccounts(q Queue, policies *policy.Set, now time.Time) (problems []Problem) {
	f := facts{Queue: q, histories: accountHistories{}.next(q.Accounts, now), policies: policies, now: now}
	for _, lane := range f.sortedLanes() {
		a, configured := f.Accounts[account.KeyOf(lane)]
		if configured && !a.BelongsToSite && !f.isHeldUp(lane) && f.isOverdue(lane) {
			problems = append(problems, f.overdueProblem(lane))
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(f.Accounts), compareKeys) {
		if a := f.Accounts[id]; a.ReceiptsStopped && !a.BelongsToSite && !a.Paused {
			problems = append(problems, newAccountProblem(ReceiptsStopped, id))
		}
	}
	for i := range problems {
		problems[i].Level = Blocking
	}
	return problems
}

func (f facts) isOverdue(lane notifier.Lane) bool {
	return waitedTooLong(f.waited(lane), lane.Priority, typesOn(lane.Channel, f.policies))
}

// waited returns how long a lane's first delivery has been due, or zero. The deliveries of a paused account keep their
// due time, so it counts only from the end of the pause.
func (f facts) waited(lane notifier.Lane) time.Duration {
	if !f.isDue(lane) {
		return 0
	}
	pausedAt := f.histories[account.KeyOf(lane)].pausedAt
	return min(f.now.Sub(f.Lanes[lane]), f.now.Sub(pausedAt))
}

func (f facts) overdueProblem(lane notifier.Lane) Problem {
	waited := phrase.Duration(f.waited(lane).Truncate(time.Minute))
	p := New(LaneOverdue, Subject{Lane: lane})
	p.Since = f.Lanes[lane]
	p.Detail = fmt.Sprintf("Deliveries of %s with %s priority are overdue by %s", account.KeyOf(lane), lane.Priority, waited)
	return p
}
