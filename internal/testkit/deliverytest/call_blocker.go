package deliverytest

import (
	"context"
	"sync"
	"time"

	"github.com/notifier/notifier/claims"
)

// CallBlocker blocks a store or channel call. It closes Reached when the call arrives, and the test closes Let to
// release the call.
type CallBlocker struct {
	once    sync.Once
	Reached chan struct{}
	Let     chan struct{}
}

// NewCallBlocker returns a blocker that no call has reached.
func NewCallBlocker() *CallBlocker {
	return &CallBlocker{Reached: make(chan struct{}), Let: make(chan struct{})}
}

// BlockOnce blocks the first caller until Let is closed.
func (h *CallBlocker) BlockOnce() {
	h.once.Do(func() {
		close(h.Reached)
		<-h.Let
	})
}

// HeldClaims blocks its first Acquire call after taking the claim.
type HeldClaims struct {
	*claims.Memory
	Held *CallBlocker
}

func (h *HeldClaims) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	a, err := h.Memory.Acquire(ctx, c, ttl)
	h.Held.BlockOnce()
	return a, err
}
