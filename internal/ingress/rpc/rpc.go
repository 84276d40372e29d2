// Package rpc is the gRPC surface: the notifier.v1 services, health and
// reflection.
//
// It reads messages, has package calls do what they ask for, and writes answers. The
// calls mean the same as over HTTP, to the codes of errors and the names of fields.
// Its limits are those of the HTTP server too, held in the terms of gRPC: many calls
// share a connection, so that calls are bounded beside connections.
package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// The limits of a server and its calls.
const (
	handshakeTimeout = 5 * time.Second
	// arrivalTimeout is for a message to arrive whole.
	arrivalTimeout = 15 * time.Second
	idleTimeout    = 60 * time.Second
	// maxAge is when a connection is exchanged for another, without a call noticing.
	// What callers never read of their answers goes with it.
	maxAge = 5 * time.Minute
	// ageGrace is longer than any answer is held.
	ageGrace       = calls.MaxWait + 10*time.Second
	maxHeaderBytes = 16 << 10
	maxStreams     = 100
	maxMessage     = calls.MaxBody
	// maxReceived is where grpc-go gives up on a message, with an error of its own. What
	// lies between is read, so that the error can be ours. It is not much, since each of
	// those that arrive may take so much memory.
	maxReceived = maxMessage + 64<<10
	// window is how much of a message that nobody reads yet is taken in.
	window = 64 << 10
	// maxInFlight bounds how many calls are worked on at once, from their whole message to
	// their answer.
	maxInFlight = 1024
	// maxArriving bounds the messages that are on their way, and maxStanding the streams
	// that last, such as those that watch the server's health.
	maxArriving = 1024
	maxStanding = 1024
	// maxOpen is for all of them, and for what is being refused.
	maxOpen = 4096
)

// Config is what a server is made of.
type Config struct {
	// Desk does what is asked for.
	Desk *calls.Desk
	// TLS is nil where connections are plain.
	TLS *tls.Config
}

// Server is the gRPC server.
type Server struct {
	desk *calls.Desk
	log  *slog.Logger
	grpc *grpc.Server

	connections        *peers.Peers
	arriving, standing seats
	slots, open        chan struct{}
	health             *health
	// ending is closed when streams that last have to end.
	ending chan struct{}
	end    sync.Once
}

// New returns a server. The caller listens, serves and shuts down.
func New(cfg Config) *Server {
	s := &Server{desk: cfg.Desk, log: cfg.Desk.Log, connections: peers.ForListener(),
		arriving: newSeats(maxArriving), standing: newSeats(maxStanding),
		slots: make(chan struct{}, maxInFlight), open: make(chan struct{}, maxOpen), ending: make(chan struct{})}
	options := []grpc.ServerOption{
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: idleTimeout, MaxConnectionAge: maxAge, MaxConnectionAgeGrace: ageGrace,
			Time: 30 * time.Second, Timeout: 20 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 10 * time.Second, PermitWithoutStream: true}),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.MaxRecvMsgSize(maxReceived),
		grpc.StaticStreamWindowSize(window),
		grpc.ForceServerCodecV2(codec{}),
		grpc.InTapHandle(s.admit),
		grpc.StreamInterceptor(s.stand),
	}
	if cfg.TLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(cfg.TLS)))
	}
	s.grpc = grpc.NewServer(options...)
	s.grpc.RegisterService(s.guarded(notifierv1.NotifierService_ServiceDesc, scopes), &service{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.BatchService_ServiceDesc, scopes), &batchService{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.FanoutService_ServiceDesc, scopes), &fanoutService{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.CapService_ServiceDesc, scopes), &capService{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.PrivacyService_ServiceDesc, scopes), &privacyService{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.EventService_ServiceDesc, scopes), &eventService{desk: s.desk})
	s.grpc.RegisterService(s.guarded(notifierv1.DryRunService_ServiceDesc, scopes), &dryRunService{desk: s.desk})
	s.health = newHealth(s.desk, s.grpc)
	s.grpc.RegisterService(s.guarded(grpc_health_v1.Health_ServiceDesc, nil), s.health)
	reflection.Register(s.grpc)
	return s
}

// guarded is a service whose calls are held to the limits. With scopes, each takes an
// API key with its own; a call that has none there is served to nobody.
func (s *Server) guarded(desc grpc.ServiceDesc, scopes map[string]calls.Scope) *grpc.ServiceDesc {
	desc.Methods = slices.Clone(desc.Methods)
	for i := range desc.Methods {
		method := desc.Methods[i]
		c := call{server: s, method: method, keyed: scopes != nil, scope: scopes[method.MethodName]}
		desc.Methods[i].Handler = c.serve
	}
	return &desc
}

// Serve serves a listener until Shutdown or Close.
func (s *Server) Serve(l net.Listener) error {
	following := make(chan struct{})
	go func() {
		defer close(following)
		s.health.follow(s.ending)
	}()
	err := s.grpc.Serve(listener{l, s.connections})
	s.end.Do(func() { close(s.ending) })
	<-following
	if errors.Is(err, grpc.ErrServerStopped) {
		return nil
	}
	return err
}

// Shutdown takes no more calls and waits for those under way. What is left when ctx
// ends is cut off, and ctx's error returned.
func (s *Server) Shutdown(ctx context.Context) error {
	s.end.Do(func() { close(s.ending) })
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.grpc.GracefulStop()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		s.grpc.Stop()
		<-done
		return ctx.Err()
	}
}
