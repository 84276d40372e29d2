package delivery

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/engine/status"
)

var degradedDesc = prometheus.NewDesc("notifier_degraded", "Whether a component is degraded (1) or healthy (0).", []string{"part"}, nil)

var stalledDesc = prometheus.NewDesc("notifier_account_stalled", "1 while an account keeps failing on this node and its provider neither sends nor rejects a message.", []string{"channel", "account"}, nil)

var partlyFailingDesc = prometheus.NewDesc("notifier_account_partly_failing", "1 while an account sends on this node, but its provider keeps refusing some deliveries for a reason that needs an operator.", []string{"channel", "account"}, nil)

var retriesDeferredDesc = prometheus.NewDesc("notifier_account_retries_deferred", "1 while an account's retries wait on this node, for its provider to work again or for the retry budget.", []string{"channel", "account"}, nil)

var receiptsOverdueDesc = prometheus.NewDesc("notifier_account_receipts_overdue", "1 while an account's provider accepts this node's pushes, but polls have stopped finding their receipts.", []string{"channel", "account"}, nil)

var breakerDesc = prometheus.NewDesc("notifier_breaker_state", "State of each account's circuit breaker on this node: 0 closed, 1 half-open, 2 open.", []string{"channel", "account"}, nil)

var limitDesc = prometheus.NewDesc("notifier_concurrency_limit", "Current concurrency limit of each account on this node.", []string{"channel", "account"}, nil)

var failoverDesc = prometheus.NewDesc("notifier_account_failed_over", "1 while this node sends an account's deliveries through its backup.", []string{"channel", "account", "backup"}, nil)

// symptomGauges has the gauge of each account problem that has its own.
var symptomGauges = map[*status.Kind]*prometheus.Desc{
	status.Stalled:         stalledDesc,
	status.PartlyFailing:   partlyFailingDesc,
	status.RetriesDeferred: retriesDeferredDesc,
	status.ReceiptsOverdue: receiptsOverdueDesc,
}

// healthCollector exports the engine's problems and each account's state at scrape time.
type healthCollector struct{ e *Engine }

// Describe implements prometheus.Collector.
func (healthCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- degradedDesc
	ch <- breakerDesc
	ch <- limitDesc
	ch <- failoverDesc
	for _, desc := range symptomGauges {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (c healthCollector) Collect(ch chan<- prometheus.Metric) {
	problems := node{c.e}.Problems()
	degraded := map[string]float64{}
	for _, possible := range c.e.checkComponents() {
		degraded[possible.kind.Component] = 0
	}
	for _, p := range status.Degradations(problems) {
		degraded[p.Component()] = 1
	}
	for part, value := range degraded {
		ch <- prometheus.MustNewConstMetric(degradedDesc, prometheus.GaugeValue, value, part)
	}
	index := status.NewIndex(problems)
	for key, a := range c.e.accounts() {
		export := func(desc *prometheus.Desc, value float64) {
			ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, string(key.Channel), key.Name)
		}
		for kind, desc := range symptomGauges {
			export(desc, gaugeValue(index.Has(kind, status.Subject{Account: key})))
		}
		export(breakerDesc, float64(a.BreakerState()))
		limit, _ := a.Concurrency()
		export(limitDesc, float64(limit))
		if a.backup != nil {
			ch <- prometheus.MustNewConstMetric(failoverDesc, prometheus.GaugeValue, gaugeValue(a.Failover.Active()), string(key.Channel), key.Name, a.backup.key.Name)
		}
	}
}

func gaugeValue(on bool) float64 {
	if on {
		return 1
	}
	return 0
}
