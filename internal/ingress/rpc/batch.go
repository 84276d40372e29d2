package rpc

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// SendBatch stores each item independently.
func (s *notifierService) SendBatch(ctx context.Context, in *notifierv1.SendBatchRequest) (*notifierv1.SendBatchResponse, error) {
	if err := calls.CheckBatchSize(len(in.Notifications)); err != nil {
		return nil, err
	}
	results := s.svc.AcceptAll(ctx, callerOf(ctx), len(in.Notifications), func(i int) calls.Item { return readBatchItem(in.Notifications[i]) })
	return &notifierv1.SendBatchResponse{Results: encodeList(results, encodeItemResult)}, nil
}

func encodeItemResult(r *calls.Result) *notifierv1.ItemResult {
	if r.Err != nil {
		return &notifierv1.ItemResult{Error: encodeItemError(r.Err)}
	}
	return &notifierv1.ItemResult{Id: r.ID.String(), Replayed: r.Replayed, Ignored: r.Ignored}
}

func readBatchItem(in *notifierv1.SendRequest) calls.Item {
	item := calls.Item{Size: proto.Size(in)}
	if in.Wait != nil {
		item.Err = &notifier.Error{Code: notifier.CodeUnsupportedField, Field: "wait", Message: "is not supported in a batch; omit it or use Send"}
	} else {
		item.Request, item.Err = readRequest(in)
		item.Request.Key = in.Key
	}
	item.Request.Type = in.Type
	return item
}

func encodeItemError(e *notifier.Error) *notifierv1.ItemError {
	_, again := calls.StatusOf(e.Code)
	out := &notifierv1.ItemError{Code: string(e.Code), Message: validUTF8(e.Message), Field: validUTF8(e.Field),
		Details: map[string]string{}, Retryable: again == calls.AgainLater || again == calls.AgainSame}
	for name, value := range e.Details {
		if after, ok := value.(time.Duration); ok && name == calls.DetailRetryAfter {
			out.RetryAfter = durationpb.New(after)
		} else {
			out.Details[name] = validUTF8(formatDetail(value))
		}
	}
	return out
}
