package service

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/engine/status"
)

// health implements calls.Health.
type health struct {
	ops             *operations.Service
	monitor         *status.Monitor
	logins          logins
	disk            ledgerDisk
	reloadFailed    atomic.Bool
	restartRequired atomic.Bool
	// certificates is nil without TLS, and log is nil without a LogBuffer.
	certificates *certificates
	log          LogBuffer
	// outbox is nil unless it is configured.
	outbox *outbox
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

// CheckReady implements calls.Health.
func (h *health) CheckReady() error { return h.ops.CheckReady() }

// Problems implements calls.Health. It joins all of the node's problems in one list.
func (h *health) Problems() []status.Problem {
	return slices.Concat(h.ops.Problems(), h.listServerProblems(), h.outbox.problems(), h.monitor.Problems())
}

// listServerProblems returns the problems of the last reload, the disk, the log and the certificate. A failed reload
// leaves the node ready, because the settings that it could not replace are still active. Its cause is omitted,
// because it may quote the configuration, and /readyz requires no API key.
func (h *health) listServerProblems() (problems []status.Problem) {
	add := func(kind *status.Kind, degraded bool, faults ...string) {
		if degraded {
			p := status.New(kind, status.Subject{})
			p.Faults = faults
			problems = append(problems, p)
		}
	}
	add(status.ReloadFailed, h.reloadFailed.Load() || h.logins.pending())
	add(status.RestartRequired, h.restartRequired.Load())
	add(status.LedgerDisk, h.disk.isNearlyFull())
	_, logFailing := h.logStatus()
	add(status.LogFailing, logFailing)
	kind, expiry := h.certificates.checkExpiry()
	add(kind, kind != nil, "valid until "+expiry.UTC().Format(time.RFC3339))
	return problems
}

// AwaitCheck implements calls.Health.
func (h *health) AwaitCheck(ctx context.Context) { h.monitor.AwaitCheck(ctx) }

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
	has := func(kind *status.Kind) bool {
		return status.NewIndex(s.health.listServerProblems()).Has(kind, status.Subject{})
	}
	flag("notifier_config_last_reload_successful", "0 if the last configuration reload failed, entirely or in part, otherwise 1.",
		func() bool { return !has(status.ReloadFailed) })
	flag("notifier_config_restart_required", "1 if a reload found changes that require a restart, otherwise 0.",
		func() bool { return has(status.RestartRequired) })
	flag("notifier_log_failing", "1 while the log is stalled or drops lines, otherwise 0.",
		func() bool { return has(status.LogFailing) })
	flag("notifier_outbox_up", "0 while this node has an outbox that it cannot forward, otherwise 1.",
		func() bool { return len(s.outbox.problems()) == 0 })
	flag("notifier_ready", "1 if this node accepts notifications, otherwise 0.", func() bool {
		select {
		case <-s.listeners.draining:
			return false
		default:
			return s.ops.CheckReady() == nil
		}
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
