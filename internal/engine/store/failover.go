package store

import "context"

// failoverGate is a ledger that may be shared with nodes of an earlier release.
type failoverGate interface {
	AllowsFailover(ctx context.Context) (bool, error)
}

// AllowsFailover reports whether every node that uses the ledger can tell which account made an
// attempt. An earlier release would query the wrong provider, and ignore the backup's receipts.
func (l *Ledger) AllowsFailover(ctx context.Context) (bool, error) {
	if gate, ok := l.Ledger.(failoverGate); ok {
		return Query(ctx, gate.AllowsFailover)
	}
	return true, nil
}
