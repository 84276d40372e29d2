package stats

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

const (
	backlogCacheTTL = 5 * time.Second
	backlogTimeout  = 5 * time.Second
)

var (
	deliveriesDesc = prometheus.NewDesc("notifier_deliveries", "Deliveries that are unfinished or have an unknown outcome.", []string{"channel", "state", "reason"}, nil)
	oldestDueDesc  = prometheus.NewDesc("notifier_oldest_due_seconds", "How long the oldest due delivery has waited.", []string{"channel"}, nil)
	queueDelayDesc = prometheus.NewDesc("notifier_queue_delay_seconds", "How long the first due delivery of an account and priority has waited.", []string{"channel", "account", "priority"}, nil)
	unknownDesc    = prometheus.NewDesc("notifier_unknown_deliveries", "Unresolved deliveries with an unknown outcome.", []string{"type"}, nil)
	unknownAgeDesc = prometheus.NewDesc("notifier_unknown_oldest_seconds", "Age of the oldest unresolved delivery with an unknown outcome.", []string{"type"}, nil)
)

// BacklogReader counts unfinished deliveries and those with an unknown outcome.
type BacklogReader interface {
	Backlog(ctx context.Context) ([]notifier.Backlog, error)
	Unknowns(ctx context.Context) ([]notifier.Unknowns, error)
}

// NewBacklogCollector returns a collector that exports r's counts and l's queue delays as
// gauges. It reads them at scrape time and caches them for a few seconds.
func NewBacklogCollector(r BacklogReader, l *store.Ledger) prometheus.Collector {
	return &backlogCollector{reader: r, ledger: l}
}

type backlogCollector struct {
	reader BacklogReader
	ledger *store.Ledger

	mu        sync.Mutex
	refreshed time.Time
	backlog   []notifier.Backlog
	// failingSince is when reading the backlog began to fail, or zero.
	failingSince time.Time
	lanes        map[notifier.Lane]time.Time
	unknowns     []notifier.Unknowns
}

// Describe implements prometheus.Collector.
func (c *backlogCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{deliveriesDesc, oldestDueDesc, queueDelayDesc, unknownDesc, unknownAgeDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector. If the ledger is unavailable, it reports the
// last known values. Their ages stop growing, because other nodes may still be sending.
func (c *backlogCollector) Collect(ch chan<- prometheus.Metric) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.refreshed) > backlogCacheTTL {
		c.refreshCounts()
	}
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	oldest, now := map[notifier.Channel]float64{}, cmp.Or(c.failingSince, c.ledger.Clock.Now())
	for _, b := range c.backlog {
		gauge(deliveriesDesc, float64(b.Count), string(b.Channel), string(b.State), string(b.Reason))
		if !b.OldestDue.IsZero() {
			oldest[b.Channel] = max(oldest[b.Channel], now.Sub(b.OldestDue).Seconds())
		}
	}
	for channel, seconds := range oldest {
		gauge(oldestDueDesc, seconds, string(channel))
	}
	for lane, due := range c.lanes {
		if _, waiting := oldest[lane.Channel]; waiting && !due.After(now) {
			gauge(queueDelayDesc, now.Sub(due).Seconds(), string(lane.Channel), lane.Account, string(lane.Priority))
		}
	}
	for _, u := range c.unknowns {
		gauge(unknownDesc, float64(u.Count), u.Type)
		gauge(unknownAgeDesc, now.Sub(u.Oldest).Seconds(), u.Type)
	}
}

func (c *backlogCollector) refreshCounts() {
	ctx, cancel := context.WithTimeout(context.Background(), backlogTimeout)
	defer cancel()
	c.refreshed = time.Now()
	if backlog, err := c.reader.Backlog(ctx); err == nil {
		c.backlog, c.failingSince = backlog, time.Time{}
	} else if c.failingSince.IsZero() {
		c.failingSince = c.ledger.Clock.Now()
	}
	if !slices.ContainsFunc(c.backlog, func(b notifier.Backlog) bool { return !b.OldestDue.IsZero() }) {
		c.lanes = nil
	} else if lanes, err := c.ledger.Lanes(ctx); err == nil {
		c.lanes = lanes
	}
	if unknowns, err := c.reader.Unknowns(ctx); err == nil {
		c.unknowns = unknowns
	}
}
