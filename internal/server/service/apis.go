package service

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/dashboard"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/tracing"
)

// backend is what the APIs hand requests to: the engine, with what stands before it.
type backend struct {
	*delivery.Engine
	accepter api.Accepter
	fanouts  calls.Fanouts
	limits   *calls.Limits
	regions  calls.Regions
	health   *health
	sessions dashboard.Sessions
	events   *events.Service
	tracer   *tracing.Tracer
	metrics  *prometheus.Registry
	// secret is what all nodes of the ledger share.
	secret []byte
	log    *slog.Logger
}

// handlers are the HTTP API with the dashboard beside it; or where that has an address of
// its own, admin has it, with the metrics. What they share with the gRPC API stands in
// desk too.
func (b *backend) handlers(c *config.Settings, ring *calls.Ring, draining <-chan struct{}) (all, admin http.Handler) {
	served := api.Config{
		Fanouts:    b.fanouts,
		Limits:     b.limits,
		Regions:    b.regions,
		Accepter:   b.accepter,
		Reader:     b,
		Searcher:   b,
		Pauser:     b,
		Canceller:  b,
		Resolver:   b,
		Redriver:   b,
		Suppressor: b,
		Receiver:   b,
		PublicURL:  c.PublicURL,
		Links:      b,
		Waiter:     b,
		Health:     b.health,
		Metrics:    promhttp.HandlerFor(b.metrics, promhttp.HandlerOpts{}),
		Pages:      b.dashboard(ring, draining, c.TLS.CertFile != ""),
		Registerer: b.metrics,
		Ring:       ring,
		Log:        b.log,
		Draining:   draining,
	}
	if c.Listen.Admin == "" {
		return b.tracer.Handler(api.NewHandler(served)), nil
	}
	apart := served
	apart.AdminOnly = true
	served.Metrics, served.Pages = nil, nil
	return b.tracer.Handler(api.NewHandler(served)), api.NewHandler(apart)
}

// dashboard is the pages for people.
func (b *backend) dashboard(ring *calls.Ring, draining <-chan struct{}, tls bool) *dashboard.Dashboard {
	return dashboard.New(dashboard.Config{Desk: b.desk(ring, draining), Accounts: b, Queue: b, Policies: b, Clock: b, Tallier: b, Settler: b, Archive: b,
		Inspector: delivery.NewInspector(b.Engine), Events: b.events, Sessions: b.sessions, Secret: b.secret, TLS: tls, Log: b.log})
}

// desk is the gRPC API without its encoding.
func (b *backend) desk(ring *calls.Ring, draining <-chan struct{}) *calls.Desk {
	return calls.NewDesk(calls.Config{
		Fanouts:    b.fanouts,
		Limits:     b.limits,
		Regions:    b.regions,
		Accepter:   b.accepter,
		Reader:     b,
		Searcher:   b,
		Pauser:     b,
		Canceller:  b,
		Resolver:   b,
		Redriver:   b,
		Suppressor: b,
		Waiter:     b,
		Health:     b.health,
		Registerer: b.metrics,
		Ring:       ring,
		Log:        b.log,
		Draining:   draining,
	})
}
