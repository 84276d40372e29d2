package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// Fanouts is a ledger that stores fan-outs. Its searches must honour Filter.Fanout.
type Fanouts interface {
	// CreateFanout stores a fan-out that closes after window, unless its ID exists.
	CreateFanout(ctx context.Context, f *fanout.Fanout, window time.Duration) error
	// CancelFanout sets Leased.Cancelled on all later leases of a fan-out's members. The
	// first cancellation is final.
	CancelFanout(ctx context.Context, tenant, id string, by notifier.Cancellation) error
	// Fanout returns a tenant's fan-out, or nil if it does not exist.
	Fanout(ctx context.Context, tenant, id string) (*fanout.Fanout, error)
	// RecentFanouts returns up to limit fan-outs of a tenant, newest first.
	RecentFanouts(ctx context.Context, tenant string, limit int) ([]fanout.Fanout, error)
	// FanoutMembers returns the states of up to limit members whose idempotency keys sort after the given one.
	FanoutMembers(ctx context.Context, tenant, id, after string, limit int) (fanout.Page, error)
}
