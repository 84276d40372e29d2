package coord

import (
	"context"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

// usedCounters holds the tenant caps against which this node has counted a send, by their counterLabels.
type usedCounters struct{ sync.Map }

// counterLabels are the labels of notifier_cap_usage_ratio. Types and channels that share a counter report the same value.
type counterLabels struct{ name, tenant, typ, channel string }

func (u *usedCounters) observe(d *notifier.Delivery) {
	for _, c := range d.Terms.Caps {
		if c.Scope != notifier.ScopeTenant {
			continue
		}
		labels := counterLabels{c.Name, d.Tenant, d.Type, string(d.Lane.Channel)}
		if known, _ := u.Load(labels); known != c {
			u.Store(labels, c)
		}
	}
}

var usageDesc = prometheus.NewDesc("notifier_cap_usage_ratio", "Sends in the window of a tenant's frequency cap, as a share of its limit.",
	[]string{"cap", "tenant", "type", "channel"}, nil)

// Describe implements prometheus.Collector.
func (c *Client) Describe(ch chan<- *prometheus.Desc) { ch <- usageDesc }

// Collect implements prometheus.Collector. It reports nothing while the store is unavailable, and reports a counter
// that has become empty one last time.
func (c *Client) Collect(ch chan<- prometheus.Metric) {
	var labels []counterLabels
	var limits []notifier.Cap
	for key, value := range c.tenantCaps.Range {
		labels, limits = append(labels, key.(counterLabels)), append(limits, value.(notifier.Cap))
	}
	rows := make([]notifier.CapUsage, len(limits))
	if c.readCounts(context.Background(), rows, limits) != nil {
		return
	}
	for i, l := range labels {
		ch <- prometheus.MustNewConstMetric(usageDesc, prometheus.GaugeValue, float64(*rows[i].Count)/float64(limits[i].Limit), l.name, l.tenant, l.typ, l.channel)
		if *rows[i].Count == 0 {
			c.tenantCaps.Delete(l)
		}
	}
}
