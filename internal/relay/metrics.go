package relay

import (
	"context"
	"math"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/notifier/notifier/internal/buildinfo"
)

// lagTimeout is shorter than Prometheus's default scrape timeout.
const lagTimeout = 5 * time.Second

type metrics struct {
	handler      http.Handler
	records      *prometheus.CounterVec
	delay        prometheus.Histogram
	sourceErrors prometheus.Counter
}

func newMetrics(r *Relay) *metrics {
	registry := prometheus.NewRegistry()
	m := &metrics{
		handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}),
		records: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "notifier_relay_records_total",
			Help: `Attempts to forward a record. The result is "accepted", "replayed", "pending" (will be retried), "held" (too early) or "dead".`,
		}, []string{"result"}),
		delay: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "notifier_relay_delay_seconds", Help: "Time from a record's creation to its first acceptance.",
			Buckets: prometheus.ExponentialBuckets(0.0625, 4, 10),
		}),
		sourceErrors: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "notifier_relay_source_errors_total", Help: "Failures to read, acknowledge or dead-letter a batch.",
		}),
	}
	for _, result := range []string{string(accepted), "replayed", string(pending), "held", string(dead)} {
		m.records.WithLabelValues(result)
	}
	lag := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "notifier_relay_lag_records", Help: "Unacknowledged records in the source, or NaN if it is unavailable. Each relay reports the whole source.",
	}, func() float64 {
		ctx, cancel := context.WithTimeout(context.Background(), lagTimeout)
		defer cancel()
		n, err := r.source.countLag(ctx)
		if err != nil {
			r.log.Warn("lag unavailable", "error", err)
			return math.NaN()
		}
		return float64(n)
	})
	sourceUp := newUpGauge("notifier_relay_source_up", "Whether the last attempt to read and acknowledge a batch succeeded.", r.sourceFailing.Load)
	serverUp := newUpGauge("notifier_relay_server_up", "0 once a server has been unreachable or has rejected the API key for 30 seconds.", r.outages.exceedGrace)
	recordsUp := newUpGauge("notifier_relay_records_up", "0 while every new record is invalid or rejected.", r.streak.isAlarming)
	retentionUp := newUpGauge("notifier_relay_retention_up", "0 for an hour after the relay finds that a broker has deleted unread records.", r.deletions.isAlarming)
	registry.MustRegister(m.records, m.delay, m.sourceErrors, lag, sourceUp, serverUp, recordsUp, retentionUp, buildinfo.NewCollector(r.cfg.Version))
	if r.cfg.Registerer != nil {
		// The alert rules take a job with the other gauges for a separate relay, and would page for each stopped node.
		r.cfg.Registerer.MustRegister(m.records, m.delay, m.sourceErrors, lag)
	}
	return m
}

func newUpGauge(name, help string, failing func() bool) prometheus.GaugeFunc {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
		if failing() {
			return 0
		}
		return 1
	})
}

func (m *metrics) observeVerdict(r *record, v verdict) {
	result := string(v.state)
	switch {
	case v.replayed:
		result = "replayed"
	case v.held:
		result = "held"
	case v.state == accepted:
		m.delay.Observe(max(0, time.Since(r.created).Seconds()))
	}
	m.records.WithLabelValues(result).Inc()
}
