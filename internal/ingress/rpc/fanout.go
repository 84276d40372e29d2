package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// SendFanout adds recipients to a fan-out.
func (s *notifierService) SendFanout(ctx context.Context, in *notifierv1.SendFanoutRequest) (*notifierv1.SendFanoutResponse, error) {
	data, err := s.svc.ReserveData(ctx, []byte(in.Data), nil)
	if err != nil {
		return nil, err
	}
	defer data.Release()
	shared, err := readSharedFields(ctx, in)
	if err != nil {
		return nil, err
	}
	id, results, err := s.svc.SendFanout(ctx, callerOf(ctx), &calls.FanoutCall{Shared: shared, SharedSize: len(in.Data), Count: len(in.Recipients),
		Decode: func(i int) calls.Item { return readRecipient(in.Recipients[i]) }})
	if err != nil {
		return nil, err
	}
	return &notifierv1.SendFanoutResponse{Id: id, Results: encodeList(results, encodeItemResult)}, nil
}

func readSharedFields(ctx context.Context, in *notifierv1.SendFanoutRequest) (notifier.Request, error) {
	req := notifier.Request{Type: in.Type, Home: in.Home}
	if len(in.Data) > calls.MaxBody {
		return req, calls.TooLarge("shared data", calls.MaxBody)
	}
	md, _ := metadata.FromIncomingContext(ctx)
	key, inHeader, err := calls.HeaderKey(md.Get(calls.KeyHeader))
	if err != nil {
		return req, err
	}
	if req.Key, err = calls.AgreedKey(key, inHeader, in.Key, in.Key != ""); err != nil {
		return req, err
	}
	var r fieldReader
	req.Data, r.err = parseTemplateData(in.Data)
	req.SendAt, req.ExpiresAt = r.time("send_at", in.SendAt), r.time("expires_at", in.ExpiresAt)
	return req, r.err
}

func readRecipient(in *notifierv1.FanoutRecipient) calls.Item {
	item := calls.Item{Size: proto.Size(in), Request: notifier.Request{Recipient: in.Recipient, Locale: in.Locale, TimeZone: in.TimeZone}}
	if item.Size > calls.MaxBody {
		return calls.Item{Err: calls.TooLarge("recipient", calls.MaxBody)}
	}
	if item.Request.To, item.Err = readAddresses(in.To); item.Err == nil {
		item.Request.Data, item.Err = parseTemplateData(in.Data)
	}
	return item
}

// GetFanout returns a fan-out with its progress.
func (s *notifierService) GetFanout(ctx context.Context, in *notifierv1.GetFanoutRequest) (*notifierv1.GetFanoutResponse, error) {
	f, err := s.svc.Fanout(ctx, callerOf(ctx), in.Id)
	if err != nil {
		return nil, err
	}
	return &notifierv1.GetFanoutResponse{Fanout: encodeFanout(f)}, nil
}

// ListFanouts returns the newest fan-outs.
func (s *notifierService) ListFanouts(ctx context.Context, in *notifierv1.ListFanoutsRequest) (*notifierv1.ListFanoutsResponse, error) {
	recent, err := s.svc.RecentFanouts(ctx, callerOf(ctx), int(in.Limit))
	if err != nil {
		return nil, err
	}
	return &notifierv1.ListFanoutsResponse{Fanouts: encodeList(recent, encodeFanout)}, nil
}

func encodeFanout(f *fanout.Fanout) *notifierv1.Fanout {
	out := &notifierv1.Fanout{Id: f.ID, Key: f.Key, Type: f.Type, CreatedAt: encodeTime(f.CreatedAt), ClosesAt: encodeTime(f.ClosesAt),
		CancelledAt: encodeTime(f.CancelledAt), CancelledBy: validUTF8(f.CancelledBy), CancelledWhy: validUTF8(f.CancelledWhy)}
	if p := f.Progress; p != nil {
		out.Progress = &notifierv1.FanoutProgress{Recipients: int32(p.Recipients), Counts: map[string]int32{}, CountedAt: encodeTime(p.CountedAt)}
		for state, n := range p.Counts {
			out.Progress.Counts[string(state)] = int32(n)
		}
	}
	return out
}
