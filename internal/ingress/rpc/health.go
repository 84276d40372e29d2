package rpc

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpchealth "google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// followEvery is how old the state is at most that those who watch are told.
const followEvery = time.Second

// health answers grpc.health.v1 with what /readyz says: whether a notification can be
// accepted. The empty name, for the whole server, and those of our services are known.
type health struct {
	*grpchealth.Server // has those who watch
	desk               *calls.Desk
	names              []string
}

// newHealth reports on the services that are already registered with server.
func newHealth(desk *calls.Desk, server *grpc.Server) *health {
	h := &health{grpchealth.NewServer(), desk, slices.AppendSeq([]string{""}, maps.Keys(server.GetServiceInfo()))}
	h.tell(grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	return h
}

// Check looks now.
func (h *health) Check(ctx context.Context, in *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	if !slices.Contains(h.names, in.Service) {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	return &grpc_health_v1.HealthCheckResponse{Status: h.look(ctx)}, nil
}

func (h *health) look(ctx context.Context) grpc_health_v1.HealthCheckResponse_ServingStatus {
	if _, err := h.desk.Ready(ctx); err != nil {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

func (h *health) tell(s grpc_health_v1.HealthCheckResponse_ServingStatus) {
	for _, name := range h.names {
		h.SetServingStatus(name, s)
	}
}

// follow tells those who watch, until the end.
func (h *health) follow(end <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	again := time.NewTicker(followEvery)
	defer again.Stop()
	for {
		h.tell(h.look(ctx))
		select {
		case <-again.C:
		case <-end:
			h.Shutdown()
			return
		}
	}
}
