package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/request"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// scopes maps each RPC to the scope it requires.
var scopes = map[string]calls.Scope{
	"Send":             calls.ScopeSend,
	"SendBatch":        calls.ScopeSend,
	"DryRun":           calls.ScopeSend,
	"Get":              calls.ScopeRead,
	"List":             calls.ScopeRead,
	"ListCaps":         calls.ScopeRead,
	"ListEvents":       calls.ScopeEvents,
	"SendFanout":       calls.ScopeSend,
	"GetFanout":        calls.ScopeRead,
	"ListFanouts":      calls.ScopeRead,
	"Cancel":           calls.ScopeSend,
	"CancelAll":        calls.ScopeSend,
	"Forget":           calls.ScopeOperate,
	"Resolve":          calls.ScopeOperate,
	"ResolveAll":       calls.ScopeOperate,
	"Redrive":          calls.ScopeOperate,
	"RedriveAll":       calls.ScopeOperate,
	"ListPauses":       calls.ScopeOperate,
	"Pause":            calls.ScopeOperate,
	"Resume":           calls.ScopeOperate,
	"ListSuppressions": calls.ScopeOperate,
	"Suppress":         calls.ScopeOperate,
	"Unsuppress":       calls.ScopeOperate,
}

// service is notifier.v1.NotifierService. A call is here once its caller may make it
// and its message has arrived. A method that is missing here does not compile.
type service struct {
	notifierv1.UnsafeNotifierServiceServer
	desk *calls.Desk
}

// Send takes a notification in. All that can be refused is refused before Accept;
// after it the request is stored, and no error but a fault of ours is given.
func (s *service) Send(ctx context.Context, in *notifierv1.SendRequest) (*notifierv1.SendResponse, error) {
	arrived, who := time.Now(), callerOf(ctx)
	req, err := readKeyedRequest(ctx, in)
	if err != nil {
		return nil, err
	}
	acc, err := s.desk.Accept(ctx, who, req, arrived)
	if err != nil {
		return nil, err
	}
	held := in.Wait != nil && s.desk.Hold(ctx, who, acc.ID, min(in.Wait.AsDuration(), calls.MaxWait), func() {})
	n, err := s.desk.Accepted(ctx, who, acc, held)
	if err != nil {
		return nil, err
	}
	return &notifierv1.SendResponse{Notification: notification(n), Replayed: acc.Replayed, Ignored: n.Ignored, Waited: held}, nil
}

// readKeyedRequest decodes a request whose idempotency key may be in the call's metadata.
func readKeyedRequest(ctx context.Context, in *notifierv1.SendRequest) (req notifier.Request, err error) {
	md, _ := metadata.FromIncomingContext(ctx)
	key, inHeader, err := calls.HeaderKey(md.Get(calls.KeyHeader))
	if err != nil {
		return req, err
	}
	if req, err = readRequest(in); err != nil {
		return req, err
	}
	req.Key, err = calls.AgreedKey(key, inHeader, in.Key, in.Key != "")
	return req, err
}

// readRequest is what a message asks for, held to the limits that are the same for all.
func readRequest(in *notifierv1.SendRequest) (req notifier.Request, err error) {
	if in.Key != "" {
		if err := notifier.CheckKey(in.Key); err != nil {
			return req, err
		}
	}
	req = notifier.Request{Type: in.Type, Recipient: in.Recipient, Locale: in.Locale, Entity: in.Entity, Version: in.Version, TimeZone: in.TimeZone, Home: in.Home}
	if req.Attachments, err = readAttachments(in); err != nil {
		return req, err
	}
	if req.To, err = addresses(in.To); err != nil {
		return req, err
	}
	if req.Data, err = data(in.Data); err != nil {
		return req, err
	}
	if req.SendAt, err = instant("send_at", in.SendAt); err != nil {
		return req, err
	}
	if req.ExpiresAt, err = instant("expires_at", in.ExpiresAt); err != nil {
		return req, err
	}
	if req.CreatedAt, err = instant("created_at", in.CreatedAt); err != nil {
		return req, err
	}
	if in.Wait != nil && (!in.Wait.IsValid() || in.Wait.AsDuration() < 0) {
		return req, &notifier.Error{Code: notifier.CodeInvalid, Field: "wait", Message: "must be a duration such as 5s"}
	}
	return req, request.Check(&req)
}

// Get returns a notification by its id or its key.
func (s *service) Get(ctx context.Context, in *notifierv1.GetRequest) (*notifierv1.GetResponse, error) {
	var n *notifier.Notification
	var err error
	switch by := in.Name.(type) {
	case *notifierv1.GetRequest_Id:
		n, err = s.desk.Notification(ctx, callerOf(ctx), by.Id)
	case *notifierv1.GetRequest_Key:
		n, err = s.desk.ByKey(ctx, callerOf(ctx), by.Key)
		if n == nil && err == nil {
			err = &notifier.Error{Code: notifier.CodeNotFound, Field: "key", Message: "no notification found for this idempotency key"}
		}
	default:
		err = &notifier.Error{Code: notifier.CodeInvalid, Field: "id", Message: "either id or key is required"}
	}
	if err != nil {
		return nil, err
	}
	return &notifierv1.GetResponse{Notification: notification(n)}, nil
}

// List searches for notifications.
func (s *service) List(ctx context.Context, in *notifierv1.ListRequest) (*notifierv1.ListResponse, error) {
	search := notifier.Search{Limit: int(in.Limit), Filter: notifier.Filter{Type: in.Type, Channel: notifier.Channel(in.Channel), Account: in.Account,
		State: notifier.State(in.State), Reason: notifier.Reason(in.Reason), Recipient: in.Recipient, Address: in.Address, Fanout: in.Fanout}}
	var err error
	if search.Since, err = instant("since", in.Since); err != nil {
		return nil, err
	}
	if search.Until, err = instant("until", in.Until); err != nil {
		return nil, err
	}
	got, err := s.desk.Search(ctx, callerOf(ctx), in.Cursor, search)
	if err != nil {
		return nil, err
	}
	out := &notifierv1.ListResponse{NextCursor: got.Next, Since: at(got.Since)}
	for _, n := range got.Notifications {
		out.Notifications = append(out.Notifications, notification(n))
	}
	return out, nil
}
