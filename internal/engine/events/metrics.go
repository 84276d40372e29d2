package events

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	publishLag       prometheus.Gauge
	publishFailures  prometheus.Counter
	pending, pushLag *prometheus.GaugeVec
	pushFailures     *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	return &metrics{
		publishLag: f.NewGauge(prometheus.GaugeOpts{Name: "notifier_event_publish_lag_seconds",
			Help: "Age of the oldest change that is not in the event feed yet."}),
		publishFailures: f.NewCounter(prometheus.CounterOpts{Name: "notifier_event_publish_failures_total",
			Help: "Failed attempts to update the event feed."}),
		pending: f.NewGaugeVec(prometheus.GaugeOpts{Name: "notifier_event_webhook_backlog",
			Help: "Events that the tenant's webhook receiver has not acknowledged."}, []string{"tenant"}),
		pushLag: f.NewGaugeVec(prometheus.GaugeOpts{Name: "notifier_event_webhook_lag_seconds",
			Help: "Age of the oldest event that the tenant's webhook receiver has not acknowledged."}, []string{"tenant"}),
		pushFailures: f.NewCounterVec(prometheus.CounterOpts{Name: "notifier_event_webhook_failures_total",
			Help: "Event webhook requests that did not get a 2xx response."}, []string{"tenant"}),
	}
}
