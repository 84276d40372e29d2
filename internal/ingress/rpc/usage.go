package rpc

import (
	"context"

	"github.com/notifier/notifier/internal/storage/usage"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// GetUsage returns one part of a usage report.
func (s *notifierService) GetUsage(ctx context.Context, in *notifierv1.GetUsageRequest) (*notifierv1.GetUsageResponse, error) {
	var r fieldReader
	q := usage.Query{Tenant: in.Tenant, Cursor: in.Cursor, Since: r.time("since", in.Since), Until: r.time("until", in.Until)}
	if r.err != nil {
		return nil, r.err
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
