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

// healthInterval is how often the status is refreshed for Watch streams.
const healthInterval = time.Second

// health implements grpc.health.v1 with the result of /readyz. It accepts the name of any registered service, and the
// empty name, which means the whole server.
type health struct {
	*grpchealth.Server // implements Watch
	svc                *calls.Service
	names              []string
}

// newHealth returns a health service for the services that are already registered with server.
func newHealth(svc *calls.Service, server *grpc.Server) *health {
	h := &health{grpchealth.NewServer(), svc, slices.AppendSeq([]string{""}, maps.Keys(server.GetServiceInfo()))}
	h.setStatus(grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	return h
}

// Check returns the current status, not the one cached for Watch.
func (h *health) Check(_ context.Context, in *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	if !slices.Contains(h.names, in.Service) {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	return &grpc_health_v1.HealthCheckResponse{Status: h.currentStatus()}, nil
}

func (h *health) currentStatus() grpc_health_v1.HealthCheckResponse_ServingStatus {
	if h.svc.CheckReady() != nil {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

func (h *health) setStatus(s grpc_health_v1.HealthCheckResponse_ServingStatus) {
	for _, name := range h.names {
		h.SetServingStatus(name, s)
	}
}

// refreshUntil updates the status for Watch streams until end is closed.
func (h *health) refreshUntil(end <-chan struct{}) {
	again := time.Tick(healthInterval)
	for {
		h.setStatus(h.currentStatus())
		select {
		case <-again:
		case <-end:
			h.Shutdown()
			return
		}
	}
}
