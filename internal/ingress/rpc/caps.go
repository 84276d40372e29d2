package rpc

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// ListCaps lists the frequency cap counters of a recipient, or of the tenant and its countries.
func (s *notifierService) ListCaps(ctx context.Context, in *notifierv1.ListCapsRequest) (*notifierv1.ListCapsResponse, error) {
	var r fieldReader
	recipient := r.nonEmpty("recipient", in.Recipient, calls.MustNotBeEmpty)
	if r.err != nil {
		return nil, r.err
	}
	usage, err := s.svc.CapUsage(ctx, callerOf(ctx), notifier.CapQuery{Recipient: recipient, Type: in.Type, Data: in.Data})
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ListCapsResponse{Recipient: recipient}
	for _, u := range usage {
		c := &notifierv1.CapUsage{Name: u.Name, Types: u.Types, Per: u.Per, Limit: int64(u.Limit), Window: u.Window,
			Then: string(u.Then), FreesAt: encodeTime(u.FreesAt), Missing: u.Missing, Scope: string(u.Scope), Country: u.Country,
			RetryLimit: int64(u.RetryLimit)}
		for _, ch := range u.Channels {
			c.Channels = append(c.Channels, string(ch))
		}
		if u.Count != nil {
			c.Count = new(int64(*u.Count))
		}
		if u.RetryCount != nil {
			c.RetryCount = new(int64(*u.RetryCount))
		}
		out.Caps = append(out.Caps, c)
	}
	return out, nil
}
