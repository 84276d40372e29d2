package delivery

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

const (
	partRedisConfig   = "redis_config"
	partLedgerConfig  = "ledger_config"
	partLedgerFailing = "ledger_failing"
	partJobFailing    = "job_failing"
	partLedgerGrants  = "ledger_grants"
)

// componentHealth is a component that /readyz and the notifier_degraded metric report on.
type componentHealth struct {
	name     string
	degraded bool
}

// checkComponents returns the health of Redis, the ledger's settings and the pauses, followed by an entry
// for each account problem.
func (e *Engine) checkComponents() []componentHealth {
	redis := e.monitor.Status()
	parts := []componentHealth{
		{"redis", redis.Down},
		{"redis_refuses", redis.Rejecting},
		{partRedisConfig, len(redis.Faults) > 0},
		{"redis_data_lost", redis.DataLost},
		{"caps_rebuilding", redis.Rebuilding},
		{partLedgerConfig, len(e.auditor.Faults()) > 0},
		{partLedgerFailing, len(e.health.Failures.Faults()) > 0},
		{partJobFailing, len(e.health.Failures.BackgroundFaults()) > 0},
		{partLedgerGrants, len(e.grants.Faults()) > 0},
		{"paused", len(e.pauses.Active()) > 0},
		{string(notifier.PauseRewound), e.pauses.PausedForRewind()},
	}
	accounts := append(e.degradedAccounts(), e.missingAccounts.degradedParts()...)
	for _, name := range accounts {
		parts = append(parts, componentHealth{name, true})
	}
	return parts
}

func (e *Engine) degradedParts() (names []string) {
	for _, p := range e.checkComponents() {
		if p.degraded {
			names = append(names, p.name)
		}
	}
	return names
}

// Faults implements operations.Node.
func (e node) Faults() (faults []string) {
	add := func(part string, descriptions []string) {
		for _, fault := range descriptions {
			faults = append(faults, part+": "+fault)
		}
	}
	add(partLedgerConfig, e.auditor.Faults())
	add(partLedgerGrants, e.grants.Faults())
	add(partLedgerFailing, e.health.Failures.Faults())
	add(partJobFailing, e.health.Failures.BackgroundFaults())
	add(partRedisConfig, e.monitor.Status().Faults)
	return append(faults, e.accountFaults()...)
}

var degradedDesc = prometheus.NewDesc("notifier_degraded", "Whether a component is degraded (1) or healthy (0).", []string{"part"}, nil)

// degradedCollector exports each component's health as the notifier_degraded metric.
type degradedCollector struct{ e *Engine }

// Describe implements prometheus.Collector.
func (degradedCollector) Describe(ch chan<- *prometheus.Desc) { ch <- degradedDesc }

// Collect implements prometheus.Collector.
func (c degradedCollector) Collect(ch chan<- prometheus.Metric) {
	for _, p := range c.e.checkComponents() {
		ch <- prometheus.MustNewConstMetric(degradedDesc, prometheus.GaugeValue, gaugeValue(p.degraded), p.name)
	}
}
