package service

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/engine/status"
)

// health combines the engine's readiness with the state of the last reload, the certificate, the log and the disk.
type health struct {
	engine          *delivery.Engine
	ops             *operations.Service
	monitor         *status.Monitor
	logins          logins
	disk            ledgerDisk
	reloadFailed    atomic.Bool
	restartRequired atomic.Bool
	// certificates is nil without TLS, and log is nil without a LogBuffer.
	certificates *certificates
	log          LogBuffer
}

// LogLines counts audit records and other log lines.
type LogLines struct{ Audit, Other int }

// LogBuffer is a log destination that drops lines rather than block.
type LogBuffer interface {
	// Status counts the dropped lines. failing is true while the log is stalled or has yet to report them.
	Status() (dropped LogLines, failing bool)
}

// WatchLog reports the status of b in /readyz and the metrics. Call it before Run.
func (s *Service) WatchLog(b LogBuffer) { s.health.log = b }

func (h *health) logStatus() (dropped LogLines, failing bool) {
	if h.log == nil {
		return dropped, false
	}
	return h.log.Status()
}

// reloadIncomplete reports whether the last reload failed, entirely or in part.
func (h *health) reloadIncomplete() bool { return h.reloadFailed.Load() || h.logins.pending() }

// Ready implements calls.Health. A failed reload degrades the node but leaves it ready,
// because the settings that it could not replace are still active.
func (h *health) Ready(ctx context.Context) (degraded []string, err error) {
	degraded, err = h.engine.Ready(ctx)
	if err != nil {
		return degraded, err
	}
	degraded = slices.Clip(degraded)
	if h.reloadIncomplete() {
		degraded = append(degraded, "reload_failed")
	}
	if h.restartRequired.Load() {
		degraded = append(degraded, "restart_required")
	}
	if h.disk.isNearlyFull() {
		degraded = append(degraded, "ledger_disk")
	}
	if _, failing := h.logStatus(); failing {
		degraded = append(degraded, "log_failing")
	}
	if part, _ := h.certificates.checkExpiry(); part != "" {
		degraded = append(degraded, part)
	}
	return degraded, nil
}

// Faults implements calls.Health. It omits the cause of a failed reload, which may
// quote the configuration: /readyz requires no API key.
func (h *health) Faults() []string {
	faults := h.ops.Faults()
	if part, expiry := h.certificates.checkExpiry(); part != "" {
		faults = append(faults, part+": valid until "+expiry.UTC().Format(time.RFC3339))
	}
	return faults
}

// AllowsAccount implements calls.Health.
func (h *health) AllowsAccount(tenant string, channel notifier.Channel, account string) bool {
	return h.ops.Rules().Access[channel].Allows(tenant, account)
}

// RecordReload reports the result of a reload in /readyz and the metrics, until the
// next call. It is separate from Reload because reading the files can fail too.
func (s *Service) RecordReload(succeeded bool) { s.health.reloadFailed.Store(!succeeded) }

// RecordRestartRequired reports in /readyz and the metrics whether the files have changes that only a restart applies.
func (s *Service) RecordRestartRequired(required bool) { s.health.restartRequired.Store(required) }

// registerHealth exports the failing types, and the state of /readyz, which Prometheus cannot scrape.
func (s *Service) registerHealth(reg prometheus.Registerer) {
	reg.MustRegister(s.health.monitor)
	flag := func(name, help string, isSet func() bool) {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			if isSet() {
				return 1
			}
			return 0
		}))
	}
	flag("notifier_config_last_reload_successful", "0 if the last configuration reload failed, entirely or in part, otherwise 1.",
		func() bool { return !s.health.reloadIncomplete() })
	flag("notifier_config_restart_required", "1 if a reload found changes that require a restart, otherwise 0.",
		s.health.restartRequired.Load)
	flag("notifier_log_failing", "1 while the log is stalled or drops lines, otherwise 0.",
		func() bool { _, failing := s.health.logStatus(); return failing })
	flag("notifier_ready", "1 if this node accepts notifications, 0 while /readyz returns 503.", func() bool {
		select {
		case <-s.listeners.draining:
			return false
		default:
		}
		_, err := s.engine.Ready(context.Background())
		return err == nil
	})
	for _, kind := range []string{"audit", "other"} {
		reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "notifier_log_lines_dropped_total", ConstLabels: prometheus.Labels{"kind": kind},
			Help: "Log lines that were dropped because the log was blocked or not writable.",
		}, func() float64 {
			dropped, _ := s.health.logStatus()
			return float64(map[string]int{"audit": dropped.Audit, "other": dropped.Other}[kind])
		}))
	}
	if c := s.listeners.certificates; c != nil {
		s.health.certificates = c
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "notifier_certificate_expiry_timestamp_seconds", Help: "When the first certificate in the server's chain expires.",
		}, func() float64 { return float64(c.expiry().Unix()) }))
	}
}
