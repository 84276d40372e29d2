package delivery

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

// degradedAccounts returns the /readyz entries for accounts, sorted. "account:" marks an
// account that cannot send because of rejected credentials, an open circuit breaker or
// throttling. "invalidation:" marks one whose automatic suppression is suspended.
func (e *Engine) degradedAccounts() (parts []string) {
	for key, a := range e.accounts {
		if a.Refused() || a.View(time.Now()).State != notifier.AccountWorking {
			parts = append(parts, "account:"+key.String())
		}
		if a.Braked() {
			parts = append(parts, "invalidation:"+key.String())
		}
	}
	slices.Sort(parts)
	return parts
}

var breakerDesc = prometheus.NewDesc("notifier_breaker_state", "State of each account's circuit breaker on this node: 0 closed, 1 half-open, 2 open.", []string{"channel", "account"}, nil)

var limitDesc = prometheus.NewDesc("notifier_concurrency_limit", "Current concurrency limit of each account on this node.", []string{"channel", "account"}, nil)

var failoverDesc = prometheus.NewDesc("notifier_account_failed_over", "1 while this node sends an account's deliveries through its backup.", []string{"channel", "account", "backup"}, nil)

// accountCollector exports each account's circuit breaker, concurrency limit and failover state at scrape time.
type accountCollector struct{ e *Engine }

// Describe implements prometheus.Collector.
func (accountCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- breakerDesc
	ch <- limitDesc
	ch <- failoverDesc
}

// Collect implements prometheus.Collector.
func (c accountCollector) Collect(ch chan<- prometheus.Metric) {
	for key, a := range c.e.accounts {
		ch <- prometheus.MustNewConstMetric(breakerDesc, prometheus.GaugeValue, float64(a.Breaker()), string(key.Channel), key.Name)
		limit, _ := a.Limit()
		ch <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, float64(limit), string(key.Channel), key.Name)
		if a.backup != nil {
			failedOver := 0.0
			if a.FailedOver(time.Now()) {
				failedOver = 1
			}
			ch <- prometheus.MustNewConstMetric(failoverDesc, prometheus.GaugeValue, failedOver, string(key.Channel), key.Name, a.backup.key.Name)
		}
	}
}
