package account

import (
	"maps"
	"sync"
	"time"
)

// budgets holds an account's retry budgets. Each origin has its own, so that one failing
// server cannot use up the retries of the others.
type budgets struct {
	// all is the account-wide budget. It also serves origins that are not in byOrigin.
	all budget

	mu sync.Mutex
	// byOrigin holds the budgets of up to maxOrigins origins with recent retries.
	byOrigin map[string]*budget
}

// forOrigin returns the origin's budget, or the account-wide budget if the origin has none.
func (b *budgets) forOrigin(origin string) *budget {
	b.mu.Lock()
	defer b.mu.Unlock()
	if own := b.byOrigin[origin]; own != nil {
		return own
	}
	return &b.all
}

// forRetry is like forOrigin, but creates a missing budget if byOrigin has space.
func (b *budgets) forRetry(origin string, now time.Time) *budget {
	if origin == "" || b.all.retryRatio == 0 {
		return &b.all
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if own := b.byOrigin[origin]; own != nil {
		return own
	}
	if len(b.byOrigin) >= maxOrigins {
		maps.DeleteFunc(b.byOrigin, func(_ string, own *budget) bool { return own.isIdle(now) })
		if len(b.byOrigin) >= maxOrigins {
			return &b.all
		}
	}
	if b.byOrigin == nil {
		b.byOrigin = map[string]*budget{}
	}
	own := &budget{retryRatio: b.all.retryRatio}
	b.byOrigin[origin] = own
	return own
}
