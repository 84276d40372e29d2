package account

import (
	"sync"
	"time"
)

const (
	// budgetWindow is the sliding window of the retry budget, in seconds.
	budgetWindow = 60
	// budgetFloor is the number of retries per second that are always allowed. Unused retries
	// accumulate up to budgetBurst.
	budgetFloor = 1
	budgetBurst = 10
	// maxBudgetDeferral is the longest that the budget defers a retry at a time.
	maxBudgetDeferral = 5 * time.Minute
)

// TakeRetry charges one retry to the retry budget, or returns false and how long to defer
// the delivery. First attempts and probes are exempt. A non-empty origin selects that
// origin's budget instead of the account's.
func (a *Account) TakeRetry(origin string) (delay time.Duration, ok bool) {
	now := time.Now()
	return a.budgets.forRetry(origin, now).spendRetry(now)
}

// budget limits this node's retries to an account or origin, so that they do not overload a
// failing provider. It allows a fraction of the last minute's first attempts, and always one
// retry per second.
type budget struct {
	// retryRatio is the number of retries allowed per first attempt. Zero means no limit.
	retryRatio float64

	mu sync.Mutex
	// firsts and retries are ring buffers of per-second counts. newestSecond is the Unix time of
	// their newest entry.
	firsts, retries [budgetWindow]int
	first, retry    int // sums of firsts and retries
	newestSecond    int64
	// floorTokens is the unused budgetFloor allowance, last updated at refilledAt.
	floorTokens float64
	refilledAt  time.Time
	deferred    stagger
}

func (b *budget) countFirstAttempt(now time.Time) {
	if b.retryRatio == 0 {
		return
	}
	b.mu.Lock()
	b.advanceWindow(now)
	b.firsts[b.newestSecond%budgetWindow]++
	b.first++
	b.mu.Unlock()
}

// spendRetry spends one retry, or returns false and how long to defer it. Deferred retries are
// spaced at the rate that the budget allows, so most are deferred only once.
func (b *budget) spendRetry(now time.Time) (delay time.Duration, ok bool) {
	if b.retryRatio == 0 {
		return 0, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanceWindow(now)
	allowed := b.retryRatio * float64(b.first)
	switch {
	case float64(b.retry)+1 <= allowed:
	case b.floorTokens >= 1:
		b.floorTokens--
	default:
		apart := time.Duration(float64(time.Second) / max(budgetFloor, allowed/budgetWindow))
		return b.deferred.next(now, now.Add(apart), apart, maxBudgetDeferral-apart), false
	}
	b.retries[b.newestSecond%budgetWindow]++
	b.retry++
	return 0, true
}

// refundRetry returns a retry to the budget when the provider did not process it and it is resent immediately.
func (b *budget) refundRetry(now time.Time) {
	if b.retryRatio == 0 {
		return
	}
	b.mu.Lock()
	b.advanceWindow(now)
	b.floorTokens = min(budgetBurst, b.floorTokens+1)
	b.mu.Unlock()
}

// isIdle reports whether the budget is full and has no deferred retries.
func (b *budget) isIdle(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanceWindow(now)
	return b.retry == 0 && b.floorTokens >= budgetBurst && !b.deferred.lastDue.After(now)
}

// advanceWindow drops old counts and replenishes b.floorTokens.
func (b *budget) advanceWindow(now time.Time) {
	second := now.Unix()
	if b.newestSecond == 0 {
		b.floorTokens = budgetBurst
	} else {
		b.floorTokens = min(budgetBurst, b.floorTokens+budgetFloor*max(0, now.Sub(b.refilledAt).Seconds()))
	}
	b.refilledAt = now
	if second-b.newestSecond >= budgetWindow {
		b.firsts, b.retries, b.first, b.retry = [budgetWindow]int{}, [budgetWindow]int{}, 0, 0
		b.newestSecond = second
	}
	for ; b.newestSecond < second; b.newestSecond++ {
		i := (b.newestSecond + 1) % budgetWindow
		b.first, b.retry = b.first-b.firsts[i], b.retry-b.retries[i]
		b.firsts[i], b.retries[i] = 0, 0
	}
}
