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
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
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
	Backlog(ctx context.Context) ([]ledger.Backlog, error)
	Unknowns(ctx context.Context) ([]ledger.Unknowns, error)
}

// NewBacklogCollector returns a collector that exports r's counts and l's queue delays as
// gauges. It reads them at scrape time and caches them for a few seconds. report receives the result of each count.
func NewBacklogCollector(r BacklogReader, l *store.Ledger, report job.Reporter) prometheus.Collector {
	return &backlogCollector{reader: r, ledger: l, report: report}
}

type backlogCollector struct {
	reader BacklogReader
	ledger *store.Ledger
	report job.Reporter

	mu        sync.Mutex
	refreshed time.Time
	backlog   []ledger.Backlog
	// failingSince is when reading the backlog began to fail, or zero.
	failingSince time.Time
	lanes        map[notifier.Lane]time.Time
	unknowns     []ledger.Unknowns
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

// refreshCounts runs the counts concurrently, so that each gets its full timeout and the scrape still responds in time.
func (c *backlogCollector) refreshCounts() {
	c.refreshed = time.Now()
	var counts sync.WaitGroup
	for _, j := range []job.Job{
		{Name: "count of queued deliveries", Timeout: backlogTimeout, Run: job.SingleBatch(c.countQueue)},
		{Name: "count of unknown outcomes", Timeout: backlogTimeout, Run: job.SingleBatch(c.countUnknowns)},
	} {
		counts.Go(func() {
			_, err := j.RunOnce(context.Background())
			c.report(j, err)
		})
	}
	counts.Wait()
}

func (c *backlogCollector) countQueue(ctx context.Context) error {
	backlog, err := c.reader.Backlog(ctx)
	if err != nil {
		c.failingSince = cmp.Or(c.failingSince, c.ledger.Clock.Now())
		return err
	}
	c.backlog = backlog
	c.failingSince = time.Time{}
	if !slices.ContainsFunc(backlog, func(b ledger.Backlog) bool { return !b.OldestDue.IsZero() }) {
		c.lanes = nil
		return nil
	}
	lanes, err := c.ledger.Lanes(ctx)
	if err == nil {
		c.lanes = lanes
	}
	return err
}

func (c *backlogCollector) countUnknowns(ctx context.Context) error {
	unknowns, err := c.reader.Unknowns(ctx)
	if err == nil {
		c.unknowns = unknowns
	}
	return err
}
