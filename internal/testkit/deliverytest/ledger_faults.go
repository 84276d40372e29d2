package deliverytest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// FaultyLedger wraps the real ledger to inject errors.
type FaultyLedger struct {
	*sqlite.Ledger
	mu       sync.Mutex
	permit   func() error // after the permit was written
	complete func() error // instead of the write
}

// SetFaults sets the functions whose errors Permit and Complete return. A permit fails after it was written, and a
// completion fails instead of being written.
func (f *FaultyLedger) SetFaults(permit, complete func() error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.permit, f.complete = permit, complete
}

func (f *FaultyLedger) Permit(ctx context.Context, o ledger.Owner, p []ledger.Permit) ([]bool, error) {
	got, err := f.Ledger.Permit(ctx, o, p)
	f.mu.Lock()
	fault := f.permit
	f.mu.Unlock()
	if fault != nil && err == nil {
		if err := fault(); err != nil {
			return nil, err
		}
	}
	return got, err
}

func (f *FaultyLedger) Complete(ctx context.Context, o ledger.Owner, c []ledger.Completion) ([]ledger.WriteResult, error) {
	f.mu.Lock()
	fault := f.complete
	f.mu.Unlock()
	if fault != nil {
		if err := fault(); err != nil {
			return nil, err
		}
	}
	return f.Ledger.Complete(ctx, o, c)
}

// FailingRenew is a ledger whose first Renew call fails.
type FailingRenew struct {
	*FaultyLedger
	calls atomic.Int64
}

func (r *FailingRenew) Renew(ctx context.Context, o ledger.Owner, h []ledger.LeaseID) ([]bool, error) {
	if r.calls.Add(1) == 1 {
		return nil, errors.New("transient failure")
	}
	return r.FaultyLedger.Renew(ctx, o, h)
}

// NoRenewalLedger is a ledger that never renews a delivery's first lease.
type NoRenewalLedger struct{ *FaultyLedger }

func (u NoRenewalLedger) Renew(ctx context.Context, o ledger.Owner, h []ledger.LeaseID) ([]bool, error) {
	if h[0].Fence == 1 {
		return nil, errors.New("away")
	}
	return u.FaultyLedger.Renew(ctx, o, h)
}

// WithExpiringFirstLease makes the first lease of each alert expire after 1.5 seconds.
func WithExpiringFirstLease(c *delivery.Config, policies map[string]string) {
	c.SoleOwner = false
	c.Ledger = enginestore.NewHandle(NoRenewalLedger{c.Ledger.Database().(*FaultyLedger)})
	policies["alert"] = "order: send_first\nchannels: [{channel: apns, send_timeout: 12s}]\nexpires_after: 1h\n" +
		"lease: 1500ms\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n"
}
