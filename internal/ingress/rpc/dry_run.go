package rpc

import (
	"context"

	"github.com/notifier/notifier"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// DryRun validates and renders a request without storing it.
func (s *notifierService) DryRun(ctx context.Context, in *notifierv1.DryRunRequest) (*notifierv1.DryRunResponse, error) {
	if in.Notification == nil {
		return nil, &notifier.Error{Code: notifier.CodeInvalid, Field: "notification", Message: "is required"}
	}
	data, err := s.svc.ReserveData(ctx, []byte(in.Notification.Data), nil)
	if err != nil {
		return nil, err
	}
	defer data.Release()
	req, err := readKeyedRequest(ctx, in.Notification)
	if err != nil {
		return nil, err
	}
	n, contents, err := s.svc.DryRun(ctx, callerOf(ctx), req)
	if err != nil {
		return nil, err
	}
	out := &notifierv1.DryRunResponse{Notification: encodeNotification(n), Ignored: n.Ignored}
	for _, content := range contents {
		out.Contents = append(out.Contents, string(content))
	}
	return out, nil
}
