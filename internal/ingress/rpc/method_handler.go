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

	"github.com/notifier/notifier/internal/ingress/calls"
)

// methodHandler serves one unary method.
type methodHandler struct {
	server *Server
	method grpc.MethodDesc
	// needsKey is true if the method requires an API key with the permission in needs.
	needsKey bool
	needs    calls.Permission
}

// serveCall handles one call. It converts errors and panics to a status with a notifier error code.
func (c methodHandler) serveCall(srv any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (response any, err error) {
	start := time.Now()
	var who *calls.Caller
	var typ string
	defer func() {
		if p := recover(); p != nil {
			response, err = nil, c.handlePanic(ctx, p)
		}
		if err != nil {
			if c.needs == calls.Send && c.method.MethodName != "DryRun" {
				c.server.svc.RecordRejection(who, typ, err)
			}
			err = c.convertError(ctx, err)
		}
		c.server.log.LogAttrs(ctx, slog.LevelDebug, "call", slog.String("method", c.method.MethodName),
			slog.String("status", status.Code(err).String()), slog.Duration("took", time.Since(start)))
	}()
	if c.needsKey {
		// Reject unauthorized callers before reading their message.
		if who, err = c.server.authenticate(ctx, c.needs); err != nil {
			return nil, err
		}
		ctx = context.WithValue(ctx, callerKey{}, who)
	}
	leave := func() {}
	defer func() { leave() }()
	return c.method.Handler(srv, ctx, func(in any) (err error) {
		if err := c.server.receiveMessage(ctx, read, in.(proto.Message), c.server.messageLimit(ctx, c.method.MethodName)); err != nil {
			return err
		}
		if typed, ok := in.(interface{ GetType() string }); ok {
			typ = typed.GetType()
		}
		leave, err = c.server.acquireSlot(ctx, in.(proto.Message))
		return err
	}, nil)
}

type callerKey struct{}

// callerOf returns the caller that serveCall authenticated.
func callerOf(ctx context.Context) *calls.Caller {
	who, _ := ctx.Value(callerKey{}).(*calls.Caller)
	return who
}

func (s *Server) authenticate(ctx context.Context, needs calls.Permission) (*calls.Caller, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	who, err := s.svc.Ring.Authenticate(md.Get("authorization"), readAuthority(md))
	if err != nil {
		return nil, err
	}
	return who, who.Require(needs)
}

// readAuthority returns the host name that the client connected to.
func readAuthority(md metadata.MD) string {
	if names := md.Get(":authority"); len(names) == 1 {
		return names[0]
	}
	return ""
}

// convertError returns the status for err. The cause of a server error is logged but never sent.
func (c methodHandler) convertError(ctx context.Context, err error) error {
	if _, ok := status.FromError(err); ok {
		return err // already a status, such as a transport error from grpc-go
	}
	e := calls.PublicError(err)
	if calls.IsServerError(e.Code) && ctx.Err() == nil {
		c.server.log.LogAttrs(ctx, calls.LogLevel(e.Code), "rpc failed",
			slog.String("method", c.method.MethodName), slog.String("code", string(e.Code)), slog.Any("error", err))
	}
	return c.server.failCall(err)
}

// handlePanic logs a panic and returns an internal error.
func (c methodHandler) handlePanic(ctx context.Context, p any) error {
	c.server.log.LogAttrs(ctx, slog.LevelError, "rpc panicked",
		slog.String("method", c.method.MethodName), slog.String("panic", calls.PanicText(p)), slog.String("stack", string(debug.Stack())))
	return c.server.failCall(calls.PublicError(nil))
}

// failCall returns the status for err, and counts it if it is a server error.
func (s *Server) failCall(err error) error {
	s.svc.RecordFailure(calls.SourceGRPC, err)
	return newStatus(calls.PublicError(err)).Err()
}
