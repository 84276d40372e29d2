package service

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/delivery"
)

// health combines the engine's readiness with the result of the last reload.
type health struct {
	engine       *delivery.Engine
	reloadFailed atomic.Bool
}

// Ready implements calls.Health. A failed reload degrades the node but leaves it ready,
// because the previous configuration is still active.
func (h *health) Ready(ctx context.Context) (degraded []string, err error) {
	degraded, err = h.engine.Ready(ctx)
	if err == nil && h.reloadFailed.Load() {
		degraded = append(slices.Clip(degraded), "reload_failed")
	}
	return degraded, err
}

// Faults implements calls.Explainer. It omits the cause of a failed reload, which may
// quote the configuration: /readyz requires no API key.
func (h *health) Faults() []string { return h.engine.Faults() }

// RecordReload reports the result of a reload in /readyz and the metrics, until the
// next call. It is separate from Reload because reading the files can fail too.
func (s *Service) RecordReload(succeeded bool) { s.health.reloadFailed.Store(!succeeded) }

// registerHealth exports the state of /readyz, which Prometheus cannot scrape.
func (s *Service) registerHealth(reg prometheus.Registerer) {
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "notifier_config_last_reload_successful",
		Help: "0 if the last configuration reload failed, otherwise 1.",
	}, func() float64 {
		if s.health.reloadFailed.Load() {
			return 0
		}
		return 1
	}))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "notifier_ready",
		Help: "1 if this node accepts notifications, 0 while /readyz returns 503.",
	}, func() float64 {
		select {
		case <-s.listeners.draining:
			return 0
		default:
		}
		if _, err := s.engine.Ready(context.Background()); err != nil {
			return 0
		}
		return 1
	}))
}
