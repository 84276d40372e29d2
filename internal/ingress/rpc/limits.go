package rpc

import (
	"context"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// messageLimit returns the size limit in bytes of a method's request message.
func (s *Server) messageLimit(ctx context.Context, method string) int {
	switch method {
	case "Send", "DryRun":
		return s.svc.SendLimit(callerOf(ctx))
	case "SendBatch":
		return calls.MaxBatchBytes
	case "SendFanout":
		return calls.MaxFanoutBytes
	default:
		return maxMessage
	}
}

// admitStream rejects most excess load before grpc-go allocates resources for a new stream.
func (s *Server) admitStream(ctx context.Context, info *tap.Info) (context.Context, error) {
	if err := s.svc.Ring.CheckHost(readAuthority(metadata.MD(info.Header))); err != nil {
		return ctx, newStatus(calls.PublicError(err)).Err()
	}
	select {
	case s.open <- struct{}{}:
	default:
		return ctx, s.failCall(calls.Overloaded("too many concurrent requests; retry later"))
	}
	context.AfterFunc(ctx, func() { <-s.open })
	return ctx, nil
}

// acquireSlot takes a slot for the request in until leave is called.
func (s *Server) acquireSlot(ctx context.Context, in proto.Message) (leave func(), err error) {
	var sendType func() string
	if send, ok := in.(*notifierv1.SendRequest); ok {
		sendType = send.GetType
	}
	slots, err := s.svc.AcquireSlot(s.slots, sendType)
	if err != nil {
		return func() {}, err
	}
	done := connOf(ctx).markBusy()
	return func() {
		done()
		slots.Release()
	}, nil
}

// serveLongLived serves a long-lived stream until the handler returns, the client
// disconnects, the server stops or the stream is evicted.
func (s *Server) serveLongLived(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, serve grpc.StreamHandler) error {
	evicted, leave := s.longLived.addStream(stream.Context())
	defer leave()
	ended := make(chan error, 1)
	go func() { ended <- serve(srv, stream) }() // serve returns once the stream ends, so this does not leak
	select {
	case err := <-ended:
		return err
	case <-evicted:
		return newStatus(calls.PublicError(calls.Overloaded("too many concurrent streams, so the oldest was closed; reconnect later"))).Err()
	case <-s.ending:
		return newStatus(calls.PublicError(calls.Overloaded("the server is shutting down"))).Err()
	}
}

// streamLimit limits long-lived streams. At the limit, a new stream evicts the oldest one
// of the IP address that has the most.
type streamLimit struct{ *peers.Peers }

func newStreamLimit(n int) streamLimit {
	all := peers.New()
	all.Max, all.MaxPerAddress = n, n
	return streamLimit{all}
}

// addStream registers a stream until leave is called. evicted is closed if a newer stream displaces it.
func (s streamLimit) addStream(ctx context.Context) (evicted <-chan struct{}, leave func()) {
	stream := &streamConn{from: &net.UnixAddr{}, evicted: make(chan struct{})}
	if p, ok := peer.FromContext(ctx); ok {
		stream.from = p.Addr
	}
	s.Add(stream)
	return stream.evicted, func() { s.Remove(stream) }
}

// streamConn adapts a stream so that it can be tracked like a connection.
type streamConn struct {
	from    net.Addr
	evicted chan struct{}
	once    sync.Once
}

func (s *streamConn) RemoteAddr() net.Addr { return s.from }

func (s *streamConn) Close() error {
	s.once.Do(func() { close(s.evicted) })
	return nil
}

func (s *streamConn) SetReadDeadline(time.Time) error { return s.Close() }
