package service

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/calls"
)

var _ calls.FormerHome = (*backend)(nil)

// Replay implements calls.FormerHome.
func (b *backend) Replay(req notifier.Request, ifNew error) (notifier.Accepted, error) {
	return delivery.Replay(b.Engine, req, ifNew)
}

// HasTenant implements calls.FormerHome.
func (b *backend) HasTenant(ctx context.Context, tenant string) (bool, error) {
	return delivery.HasTenant(ctx, b.Engine, tenant)
}
