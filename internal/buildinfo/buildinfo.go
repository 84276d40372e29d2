// Package buildinfo defines the metric with which nodes and relays report their version.
package buildinfo

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"
)

// NewCollector returns the metric notifier_build_info. It reports an empty version as "unknown", because Prometheus
// drops empty labels.
func NewCollector(version string) prometheus.Collector {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name:        "notifier_build_info",
		Help:        "Always 1. The label is the version of the running process.",
		ConstLabels: prometheus.Labels{"version": cmp.Or(version, "unknown")},
	})
	info.Set(1)
	return info
}
