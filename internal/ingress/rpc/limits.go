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

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// messageLimit returns the size limit in bytes of a method's request message.
func (s *Server) messageLimit(ctx context.Context, method string) int {
	switch method {
	case "Send", "DryRun":
		return s.desk.SendLimit(callerOf(ctx))
	case "SendBatch":
		return calls.MaxBatchBytes
	case "SendFanout":
		return calls.MaxFanoutBytes
	default:
		return maxMessage
	}
}

// admit runs before resources are allocated for a new stream and sheds most excess
// load.
func (s *Server) admit(ctx context.Context, info *tap.Info) (context.Context, error) {
	if err := s.desk.Ring.CheckHost(authority(metadata.MD(info.Header))); err != nil {
		return ctx, statusOf(calls.Shown(err)).Err()
	}
	select {
	case s.open <- struct{}{}:
	default:
		return ctx, statusOf(calls.Shown(calls.Overloaded("too many concurrent requests; retry later"))).Err()
	}
	context.AfterFunc(ctx, func() { <-s.open })
	return ctx, nil
}

// enter takes a slot for a call whose message has arrived. leave gives it back.
func (s *Server) enter(ctx context.Context) (leave func(), err error) {
	select {
	case s.slots <- struct{}{}:
	default:
		return func() {}, calls.Overloaded("too many concurrent requests; retry later")
	}
	done := connOf(ctx).begin()
	return func() {
		done()
		<-s.slots
	}, nil
}

// stand serves a long-lived stream until the handler returns, the client
// disconnects, the server stops or the stream is evicted.
func (s *Server) stand(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, serve grpc.StreamHandler) error {
	cut, leave := s.standing.sit(stream.Context())
	defer leave()
	ended := make(chan error, 1)
	go func() { ended <- serve(srv, stream) }() // it ends with the stream, at the latest
	select {
	case err := <-ended:
		return err
	case <-cut:
		return statusOf(calls.Shown(calls.Overloaded("too many concurrent streams, so the oldest was closed; reconnect later"))).Err()
	case <-s.ending:
		return statusOf(calls.Shown(calls.Overloaded("the server is shutting down"))).Err()
	}
}

// seats limits long-lived streams. At the limit, a new stream evicts the oldest one
// of the IP address that has the most.
type seats struct{ *peers.Peers }

func newSeats(n int) seats {
	all := peers.New()
	all.Max, all.MaxPerAddress = n, n
	return seats{all}
}

// sit registers a stream until leave is called. cut is closed on eviction.
func (s seats) sit(ctx context.Context) (cut <-chan struct{}, leave func()) {
	on := &seat{from: &net.UnixAddr{}, cut: make(chan struct{})}
	if p, ok := peer.FromContext(ctx); ok {
		on.from = p.Addr
	}
	s.Add(on)
	return on.cut, func() { s.Remove(on) }
}

// seat adapts a stream so that it can be tracked like a connection.
type seat struct {
	from net.Addr
	cut  chan struct{}
	once sync.Once
}

func (s *seat) RemoteAddr() net.Addr { return s.from }

func (s *seat) Close() error {
	s.once.Do(func() { close(s.cut) })
	return nil
}

func (s *seat) SetReadDeadline(time.Time) error { return s.Close() }
