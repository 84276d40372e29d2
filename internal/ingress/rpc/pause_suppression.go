package rpc

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// ListPauses lists the active or the ended pauses.
func (s *notifierService) ListPauses(ctx context.Context, in *notifierv1.ListPausesRequest) (*notifierv1.ListPausesResponse, error) {
	list, err := s.svc.Pauses(ctx, callerOf(ctx), in.Ended)
	if err != nil {
		return nil, err
	}
	return &notifierv1.ListPausesResponse{Pauses: encodeList(list, encodePause)}, nil
}

// Pause creates a pause.
func (s *notifierService) Pause(ctx context.Context, in *notifierv1.PauseRequest) (*notifierv1.PauseResponse, error) {
	until, err := readTime("until", in.Until)
	if err != nil {
		return nil, err
	}
	created, err := s.svc.Pause(ctx, callerOf(ctx), notifier.Pause{
		Type: in.Type, Channel: notifier.Channel(in.Channel), Account: in.Account, Tenant: in.Tenant, Until: until, Why: in.Why,
	})
	if err != nil {
		return nil, err
	}
	return &notifierv1.PauseResponse{Pause: encodePause(&created)}, nil
}

// Resume ends a pause.
func (s *notifierService) Resume(ctx context.Context, in *notifierv1.ResumeRequest) (*notifierv1.ResumeResponse, error) {
	ended, err := s.svc.Resume(ctx, callerOf(ctx), in.Id, in.Why, in.Force)
	if err != nil {
		return nil, err
	}
	return &notifierv1.ResumeResponse{Pause: encodePause(&ended)}, nil
}

// ListSuppressions lists a page of the tenant's suppressions.
func (s *notifierService) ListSuppressions(ctx context.Context, in *notifierv1.ListSuppressionsRequest) (*notifierv1.ListSuppressionsResponse, error) {
	var r fieldReader
	address := r.nonEmpty("address", in.Address, calls.MustNotBeEmpty)
	recipient := r.nonEmpty("recipient", in.Recipient, calls.MustNotBeEmpty)
	if r.err != nil {
		return nil, r.err
	}
	list, next, err := s.svc.Suppressions(ctx, callerOf(ctx), notifier.SuppressionFilter{
		Address: address, Recipient: recipient, Channel: notifier.Channel(in.Channel), Type: in.Type,
		Cause: notifier.SuppressionCause(in.Cause), Before: in.Cursor, Limit: int(in.Limit), Ended: in.Ended,
	})
	if err != nil {
		return nil, err
	}
	return &notifierv1.ListSuppressionsResponse{Suppressions: encodeList(list, encodeSuppression), NextCursor: next}, nil
}

// Suppress creates a suppression.
func (s *notifierService) Suppress(ctx context.Context, in *notifierv1.SuppressRequest) (*notifierv1.SuppressResponse, error) {
	created, err := s.svc.Suppress(ctx, callerOf(ctx).WithHome(in.Home), notifier.Suppression{
		Address: notifier.Address{Value: in.Address}, Recipient: in.Recipient, Channel: notifier.Channel(in.Channel), Type: in.Type,
		Cause: notifier.SuppressionCause(in.Cause), Evidence: in.Evidence,
	})
	if err != nil {
		return nil, err
	}
	return &notifierv1.SuppressResponse{Suppression: encodeSuppression(&created), BlocksSecretTypes: s.svc.ListBlockedSecretTypes(created)}, nil
}

// Unsuppress removes a suppression.
func (s *notifierService) Unsuppress(ctx context.Context, in *notifierv1.UnsuppressRequest) (*notifierv1.UnsuppressResponse, error) {
	ended, err := s.svc.Unsuppress(ctx, callerOf(ctx).WithHome(in.Home), in.Id, in.Why)
	if err != nil {
		return nil, err
	}
	return &notifierv1.UnsuppressResponse{Suppression: encodeSuppression(&ended)}, nil
}
