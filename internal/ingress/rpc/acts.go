package rpc

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// Cancel ends what is not on the wire of one notification.
func (s *service) Cancel(ctx context.Context, in *notifierv1.CancelRequest) (*notifierv1.CancelResponse, error) {
	if in.GetId() == "" && in.GetKey() == "" {
		return nil, &notifier.Error{Code: notifier.CodeInvalid, Field: "id", Message: "either id or key is required"}
	}
	n, err := s.desk.Cancel(ctx, callerOf(ctx).WithHome(in.Home), in.GetId(), &calls.Wish{Key: in.GetKey(), Why: in.Why, DryRun: in.DryRun})
	if err != nil {
		return nil, err
	}
	c := calls.CancellationOf(n, in.DryRun)
	out := &notifierv1.CancelResponse{Id: c.ID.String(), Cancelled: int32(c.Cancelled), TooLate: int32(c.TooLate)}
	for i := range c.Deliveries {
		d := &c.Deliveries[i]
		out.Deliveries = append(out.Deliveries, &notifierv1.CancelledDelivery{Id: d.ID.String(), Channel: string(d.Channel), Address: valid(d.Address),
			Result: d.Result, State: string(d.State), Reason: string(d.Reason), PossibleEffects: int32(d.PossibleEffects)})
	}
	return out, nil
}

// CancelAll ends what is not on the wire of all that a filter selects.
func (s *service) CancelAll(ctx context.Context, in *notifierv1.CancelAllRequest) (*notifierv1.CancelAllResponse, error) {
	o := &calls.Wish{Cursor: in.Cursor, Why: in.Why, DryRun: in.DryRun}
	var err error
	if o.Filter, err = filter(in.Filter); err != nil {
		return nil, err
	}
	got, err := s.desk.CancelAll(ctx, callerOf(ctx).WithHome(in.Home), o)
	if err != nil {
		return nil, err
	}
	return &notifierv1.CancelAllResponse{Cancelled: int32(got.Done), TooLate: int32(got.Refused), NextCursor: got.Next}, nil
}

// Resolve settles a delivery that ended unknown.
func (s *service) Resolve(ctx context.Context, in *notifierv1.ResolveRequest) (*notifierv1.ResolveResponse, error) {
	o := &calls.Wish{Sent: in.Sent, Why: in.Why, Force: in.Force, Redrive: in.Redrive, DryRun: in.DryRun}
	var err error
	if o.ExpiresAt, err = instant("expires_at", in.ExpiresAt); err != nil {
		return nil, err
	}
	got, err := s.desk.Resolve(ctx, callerOf(ctx), in.Id, o)
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ResolveResponse{Delivery: delivery(got.Delivery), Redrivable: got.Redrivable, Replayed: got.Already}
	if got.Redriven != nil {
		out.Redriven = delivery(got.Redriven)
	}
	return out, nil
}

// ResolveAll settles all that a filter selects.
func (s *service) ResolveAll(ctx context.Context, in *notifierv1.ResolveAllRequest) (*notifierv1.ResolveAllResponse, error) {
	o := &calls.Wish{Cursor: in.Cursor, Sent: in.Sent, Why: in.Why, Force: in.Force, Redrive: in.Redrive, DryRun: in.DryRun}
	var err error
	if o.Filter, err = filter(in.Filter); err != nil {
		return nil, err
	}
	if o.ExpiresAt, err = instant("expires_at", in.ExpiresAt); err != nil {
		return nil, err
	}
	if o.IncludeRedrivesBefore, err = instant("include_redrives_before", in.IncludeRedrivesBefore); err != nil {
		return nil, err
	}
	got, err := s.desk.ResolveAll(ctx, callerOf(ctx), o)
	if err != nil {
		return nil, err
	}
	return &notifierv1.ResolveAllResponse{Resolved: int32(got.Done), Redriven: int32(got.Redriven), Already: int32(got.Already),
		Skipped: int32(got.Skipped), Refused: int32(got.Refused), Refusals: refusals(got.Refusals), NextCursor: got.Next}, nil
}

// Redrive has a delivery sent again.
func (s *service) Redrive(ctx context.Context, in *notifierv1.RedriveRequest) (*notifierv1.RedriveResponse, error) {
	o := &calls.Wish{Why: in.Why, DryRun: in.DryRun}
	var err error
	if o.ExpiresAt, err = instant("expires_at", in.ExpiresAt); err != nil {
		return nil, err
	}
	d, already, err := s.desk.Redrive(ctx, callerOf(ctx), in.Id, o)
	if err != nil {
		return nil, err
	}
	return &notifierv1.RedriveResponse{Delivery: delivery(d), Replayed: already}, nil
}

// RedriveAll has all sent again that a filter selects.
func (s *service) RedriveAll(ctx context.Context, in *notifierv1.RedriveAllRequest) (*notifierv1.RedriveAllResponse, error) {
	o := &calls.Wish{Cursor: in.Cursor, Why: in.Why, DryRun: in.DryRun}
	var err error
	if o.Filter, err = filter(in.Filter); err != nil {
		return nil, err
	}
	if o.ExpiresAt, err = instant("expires_at", in.ExpiresAt); err != nil {
		return nil, err
	}
	if o.IncludeRedrivesBefore, err = instant("include_redrives_before", in.IncludeRedrivesBefore); err != nil {
		return nil, err
	}
	got, err := s.desk.RedriveAll(ctx, callerOf(ctx), o)
	if err != nil {
		return nil, err
	}
	return &notifierv1.RedriveAllResponse{Redriven: int32(got.Done), Already: int32(got.Already),
		Skipped: int32(got.Skipped), Refused: int32(got.Refused), Refusals: refusals(got.Refusals), NextCursor: got.Next}, nil
}

func filter(in *notifierv1.Filter) (*notifier.Filter, error) {
	if in == nil {
		return nil, nil
	}
	f := &notifier.Filter{Type: in.Type, Channel: notifier.Channel(in.Channel), Account: in.Account, State: notifier.State(in.State), Reason: notifier.Reason(in.Reason),
		Recipient: in.Recipient, Address: in.Address, Fanout: in.Fanout}
	var err error
	if f.Since, err = instant("filter.since", in.Since); err != nil {
		return nil, err
	}
	f.Until, err = instant("filter.until", in.Until)
	return f, err
}

func refusals(all []notifier.Refusal) []*notifierv1.Refusal {
	out := make([]*notifierv1.Refusal, len(all))
	for i, r := range all {
		out[i] = &notifierv1.Refusal{Detail: valid(r.Detail), Count: int32(r.Count), Example: r.Example.String()}
	}
	return out
}
