package rpc

import (
	"context"

	"github.com/notifier/notifier"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// ListPauses lists the pauses in force, or those that have ended.
func (s *service) ListPauses(ctx context.Context, in *notifierv1.ListPausesRequest) (*notifierv1.ListPausesResponse, error) {
	list, err := s.desk.Pauses(ctx, callerOf(ctx), in.Ended)
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ListPausesResponse{}
	for i := range list {
		out.Pauses = append(out.Pauses, pause(&list[i]))
	}
	return out, nil
}

// Pause places a pause.
func (s *service) Pause(ctx context.Context, in *notifierv1.PauseRequest) (*notifierv1.PauseResponse, error) {
	until, err := instant("until", in.Until)
	if err != nil {
		return nil, err
	}
	placed, err := s.desk.Pause(ctx, callerOf(ctx), notifier.Pause{
		Type: in.Type, Channel: notifier.Channel(in.Channel), Account: in.Account, Tenant: in.Tenant, Until: until, Why: in.Why,
	})
	if err != nil {
		return nil, err
	}
	return &notifierv1.PauseResponse{Pause: pause(&placed)}, nil
}

// Resume ends a pause.
func (s *service) Resume(ctx context.Context, in *notifierv1.ResumeRequest) (*notifierv1.ResumeResponse, error) {
	ended, err := s.desk.Resume(ctx, callerOf(ctx), in.Id, in.Why)
	if err != nil {
		return nil, err
	}
	return &notifierv1.ResumeResponse{Pause: pause(&ended)}, nil
}

// ListSuppressions lists a page of the tenant's suppressions.
func (s *service) ListSuppressions(ctx context.Context, in *notifierv1.ListSuppressionsRequest) (*notifierv1.ListSuppressionsResponse, error) {
	list, next, err := s.desk.Suppressions(ctx, callerOf(ctx), notifier.SuppressionFilter{
		Address: in.Address, Recipient: in.Recipient, Channel: notifier.Channel(in.Channel), Type: in.Type,
		Cause: notifier.SuppressionCause(in.Cause), Before: in.Cursor, Limit: int(in.Limit),
	})
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ListSuppressionsResponse{NextCursor: next}
	for i := range list {
		out.Suppressions = append(out.Suppressions, suppression(&list[i]))
	}
	return out, nil
}

// Suppress places a suppression.
func (s *service) Suppress(ctx context.Context, in *notifierv1.SuppressRequest) (*notifierv1.SuppressResponse, error) {
	placed, err := s.desk.Suppress(ctx, callerOf(ctx).WithHome(in.Home), notifier.Suppression{
		Address: notifier.Address{Value: in.Address}, Recipient: in.Recipient, Channel: notifier.Channel(in.Channel), Type: in.Type,
		Cause: notifier.SuppressionCause(in.Cause), Evidence: in.Evidence,
	})
	if err != nil {
		return nil, err
	}
	return &notifierv1.SuppressResponse{Suppression: suppression(&placed)}, nil
}

// Unsuppress undoes a suppression.
func (s *service) Unsuppress(ctx context.Context, in *notifierv1.UnsuppressRequest) (*notifierv1.UnsuppressResponse, error) {
	ended, err := s.desk.Unsuppress(ctx, callerOf(ctx).WithHome(in.Home), in.Id, in.Why)
	if err != nil {
		return nil, err
	}
	return &notifierv1.UnsuppressResponse{Suppression: suppression(&ended)}, nil
}
