package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"

	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// Resend sends a delivery's stored content as a new notification.
func (s *notifierService) Resend(ctx context.Context, in *notifierv1.ResendRequest) (*notifierv1.ResendResponse, error) {
	key, err := calls.OptionalKey(metadata.ValueFromIncomingContext(ctx, calls.KeyHeader), in.Key)
	if err != nil {
		return nil, err
	}
	acc, err := s.svc.Resend(ctx, callerOf(ctx), in.Id, calls.ResendParams{Key: key, Address: in.Address, Why: in.Why, DryRun: in.DryRun})
	if err != nil {
		return nil, err
	}
	n, err := s.svc.Accepted(ctx, callerOf(ctx), acc)
	if err != nil {
		return nil, err
	}
	return &notifierv1.ResendResponse{Notification: encodeNotification(n), Replayed: acc.Replayed}, nil
}
