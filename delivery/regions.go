package delivery

import (
	"context"

	"github.com/notifier/notifier"
)

// Replay is like e.Accept for a request whose idempotency key is already stored. For a new key,
// it stores nothing and returns ifNew. A tenant's former home region uses it to recognize retries.
func Replay(e *Engine, req notifier.Request, ifNew error) (notifier.Accepted, error) {
	e.accepting.RLock()
	defer e.accepting.RUnlock()
	if err := e.checkAccepting(); err != nil {
		return notifier.Accepted{}, err
	}
	return e.replayOrReject(&req, ifNew)
}

// HasTenant reports whether e's ledger holds notifications of a tenant.
func HasTenant(ctx context.Context, e *Engine, tenant string) (bool, error) {
	return e.ledger.HasTenant(ctx, tenant)
}
