package rpc

import (
	"context"

	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// Forget cancels and erases a recipient's notifications.
func (s *notifierService) Forget(ctx context.Context, in *notifierv1.ForgetRequest) (*notifierv1.ForgetResponse, error) {
	got, err := s.svc.Forget(ctx, callerOf(ctx).WithHome(in.Home), calls.Erasure{Recipient: in.Recipient, Cursor: in.Cursor, DryRun: in.DryRun})
	if err != nil {
		return nil, err
	}
	return &notifierv1.ForgetResponse{Erased: int32(got.Erased), InFlight: int32(got.InFlight), DryRun: got.DryRun, NextCursor: got.NextCursor,
		ReplacedLedgers: got.ReplacedLedgers}, nil
}
