package service

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// DryRun serves dry runs to the HTTP and gRPC APIs.
func (b *backend) DryRun(ctx context.Context, req notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	return delivery.DryRun(ctx, b.Engine, req)
}
