package account

import (
	"math/rand/v2"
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
	// budgetPatience is the longest that the budget defers a retry at a time.
	budgetPatience = 5 * time.Minute
)

// TakeRetry charges one retry to the retry budget, or returns false and how long to defer
// the delivery. First attempts and probes are exempt. A non-empty origin selects that
// origin's budget instead of the account's.
func (a *Account) TakeRetry(origin string) (putOff time.Duration, ok bool) {
	now := time.Now()
	return a.budgets.forRetry(origin, now).take(now)
}

// budget limits this node's retries to an account or origin, so that they do not overload a
// failing provider. It allows a fraction of the last minute's first attempts, and always one
// retry per second.
type budget struct {
	// share is the number of retries allowed per first attempt. Zero means no limit.
	share float64

	mu sync.Mutex
	// firsts and retries are ring buffers of per-second counts. newestSecond is the Unix time of
	// their newest entry.
	firsts, retries [budgetWindow]int
	first, retry    int // sums of firsts and retries
	at              int64
	// floorTokens is the unused budgetFloor allowance, last updated at refilledAt.
	spared float64
	then   time.Time
	// next is when the last deferred retry is due.
	next time.Time
}

// countFirst counts a first attempt.
func (b *budget) countFirst(now time.Time) {
	if b.share == 0 {
		return
	}
	b.mu.Lock()
	b.turn(now)
	b.firsts[b.at%budgetWindow]++
	b.first++
	b.mu.Unlock()
}

// take spends one retry, or returns false and how long to defer it. Deferred retries are
// spaced at the rate that the budget allows, so most are deferred only once.
func (b *budget) take(now time.Time) (putOff time.Duration, ok bool) {
	if b.share == 0 {
		return 0, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.turn(now)
	allowed := b.share * float64(b.first)
	switch {
	case float64(b.retry)+1 <= allowed:
	case b.spared >= 1:
		b.spared--
	default:
		rate := max(budgetFloor, allowed/budgetWindow)
		if b.next.Before(now) {
			b.next = now
		}
		b.next = b.next.Add(time.Duration(float64(time.Second) / rate))
		if putOff = b.next.Sub(now); putOff > budgetPatience {
			// The backlog is too long to schedule in order, so choose a random delay.
			b.next = now.Add(budgetPatience)
			putOff = budgetPatience/2 + rand.N(budgetPatience/2)
		}
		return putOff, false
	}
	b.retries[b.at%budgetWindow]++
	b.retry++
	return 0, true
}

// giveBack refunds a retry that the provider did not process and that is repeated
// immediately.
func (b *budget) giveBack(now time.Time) {
	if b.share == 0 {
		return
	}
	b.mu.Lock()
	b.turn(now)
	b.spared = min(budgetBurst, b.spared+1)
	b.mu.Unlock()
}

// idle reports whether the budget is full and has no deferred retries.
func (b *budget) idle(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.turn(now)
	return b.retry == 0 && b.spared >= budgetBurst && !b.next.After(now)
}

// advanceWindow drops old counts and replenishes b.floorTokens.
func (b *budget) turn(now time.Time) {
	second := now.Unix()
	if b.at == 0 {
		b.spared = budgetBurst
	} else {
		b.spared = min(budgetBurst, b.spared+budgetFloor*max(0, now.Sub(b.then).Seconds()))
	}
	b.then = now
	if second-b.at >= budgetWindow {
		b.firsts, b.retries, b.first, b.retry = [budgetWindow]int{}, [budgetWindow]int{}, 0, 0
		b.at = second
	}
	for ; b.at < second; b.at++ {
		i := (b.at + 1) % budgetWindow
		b.first, b.retry = b.first-b.firsts[i], b.retry-b.retries[i]
		b.firsts[i], b.retries[i] = 0, 0
	}
}
