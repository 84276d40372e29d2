package rpc

import (
	"context"

	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// ListEvents returns a page of the caller's event feed.
func (s *notifierService) ListEvents(ctx context.Context, in *notifierv1.ListEventsRequest) (*notifierv1.ListEventsResponse, error) {
	page, err := s.svc.Events(ctx, callerOf(ctx), in.Cursor, int(in.Limit))
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ListEventsResponse{NextCursor: page.NextCursor, HasMore: page.HasMore}
	for _, e := range page.Events {
		out.Events = append(out.Events, &notifierv1.Event{
			Id: e.ID, Sequence: e.Sequence, At: encodeTime(e.At), Notification: e.Notification.String(), Delivery: e.Delivery.String(),
			Type: e.Type, Channel: string(e.Channel), Account: e.Account, State: string(e.State), Reason: string(e.Reason),
			Complaint: e.Complaint, Unsubscribed: e.Unsubscribed, Key: e.Key, Recipient: e.Recipient, Address: e.Address, Cause: string(e.Cause),
			ResendOf: encodeOptionalID(e.ResendOf), OriginalKey: e.OriginalKey,
		})
	}
	return out, nil
}
