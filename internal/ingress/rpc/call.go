package rpc

import (
	"context"
	"log/slog"
	"runtime/debug"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// call serves one method.
type call struct {
	server *Server
	method grpc.MethodDesc
	// keyed says that it takes an API key with the scope.
	keyed bool
	scope calls.Scope
}

// serve answers one call. Whatever goes wrong is answered with a status that has our
// code, a panic included.
func (c call) serve(srv any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (answer any, err error) {
	start := time.Now()
	defer func() {
		if p := recover(); p != nil {
			answer, err = nil, c.recovered(ctx, p)
		}
		if err != nil {
			err = c.fail(ctx, err)
		}
		c.server.log.LogAttrs(ctx, slog.LevelDebug, "call", slog.String("method", c.method.MethodName),
			slog.String("status", status.Code(err).String()), slog.Duration("took", time.Since(start)))
	}()
	if c.keyed {
		// Whoever may not call is told so before a message is read.
		who, err := c.server.authenticate(ctx, c.scope)
		if err != nil {
			return nil, err
		}
		ctx = context.WithValue(ctx, callerKey{}, who)
	}
	leave := func() {}
	defer func() { leave() }()
	return c.method.Handler(srv, ctx, func(in any) (err error) {
		if err := c.server.receive(ctx, read, in.(proto.Message), c.server.messageLimit(ctx, c.method.MethodName)); err != nil {
			return err
		}
		leave, err = c.server.enter(ctx)
		return err
	}, nil)
}

type callerKey struct{}

// callerOf is who calls, as serve found out.
func callerOf(ctx context.Context) *calls.Caller {
	who, _ := ctx.Value(callerKey{}).(*calls.Caller)
	return who
}

func (s *Server) authenticate(ctx context.Context, scope calls.Scope) (*calls.Caller, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	who, err := s.desk.Ring.Authenticate(md.Get("authorization"), authority(md))
	if err != nil {
		return nil, err
	}
	return who, who.May(scope)
}

// authority is the name that the server was called by.
func authority(md metadata.MD) string {
	if names := md.Get(":authority"); len(names) == 1 {
		return names[0]
	}
	return ""
}

// fail is the status to answer with. The cause goes to the log, and never to the
// caller.
func (c call) fail(ctx context.Context, err error) error {
	if _, ok := status.FromError(err); ok {
		return err // grpc-go's own, of a message that did not get here
	}
	e := calls.Shown(err)
	if calls.Ours(e.Code) && ctx.Err() == nil {
		c.server.log.LogAttrs(ctx, calls.LevelOf(e.Code), "rpc failed",
			slog.String("method", c.method.MethodName), slog.String("code", string(e.Code)), slog.Any("error", err))
	}
	return statusOf(e).Err()
}

// recovered is the error of a call that panicked.
func (c call) recovered(ctx context.Context, p any) error {
	c.server.log.LogAttrs(ctx, slog.LevelError, "rpc panicked",
		slog.String("method", c.method.MethodName), slog.String("panic", calls.PanicText(p)), slog.String("stack", string(debug.Stack())))
	return statusOf(&notifier.Error{Code: notifier.CodeInternal, Message: calls.Shown(nil).Message}).Err()
}
