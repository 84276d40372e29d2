package rpc

import (
	"context"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/usage"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

type usageService struct {
	notifierv1.UnsafeUsageServiceServer
	svc *calls.Service
}

// GetUsage returns one part of a usage report.
func (s *usageService) GetUsage(ctx context.Context, in *notifierv1.GetUsageRequest) (_ *notifierv1.GetUsageResponse, err error) {
	q := usage.Query{Tenant: in.Tenant, Cursor: in.Cursor}
	if q.Since, err = readTime("since", in.Since); err != nil {
		return nil, err
	}
	if q.Until, err = readTime("until", in.Until); err != nil {
		return nil, err
	}
	got, err := s.svc.Usage(ctx, callerOf(ctx), q)
	if err != nil {
		return nil, err
	}
	out := &notifierv1.GetUsageResponse{Since: encodeTime(got.Since), Until: encodeTime(got.Until), Warning: got.Warning, NextCursor: got.NextCursor}
	for _, r := range got.Usage {
		out.Usage = append(out.Usage, &notifierv1.UsageRow{Tenant: r.Tenant, Type: r.Type, Channel: string(r.Channel), Account: r.Account, Country: r.Country,
			Accepted: r.Accepted, Unknown: r.Unknown, AcceptedSegments: r.AcceptedSegments, UnknownSegments: r.UnknownSegments, Unmeasured: r.Unmeasured})
	}
	return out, nil
}
