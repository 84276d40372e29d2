package status

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/policy"
)

// Interval is how often to call Monitor.Check.
const Interval = 10 * time.Second

// Source provides the state that a Monitor judges.
type Source interface {
	failing.Tallier
	Policies() *policy.Set
	LedgerTime() time.Time
	// Queue returns the pauses and accounts even after an error.
	Queue(ctx context.Context) (Queue, error)
	Backlog(ctx context.Context) ([]ledger.Backlog, error)
}

// Monitor holds the result of a periodic check of the ledger. Polls and scrapes only read that result, so they cause no
// queries, however many there are. It is safe for concurrent use.
type Monitor struct {
	source   Source
	log      *slog.Logger
	finder   failing.Finder
	accounts accountHistories

	latest atomic.Pointer[result]
	// checked is closed when the first check has ended.
	checked     chan struct{}
	markChecked func()
}

type result struct {
	// failures is kept from the previous check if the counts could not be read.
	failures  []failing.Failure
	blockages []Problem
	err       error
}

// NewMonitor returns a Monitor that has not checked yet.
func NewMonitor(source Source, log *slog.Logger) *Monitor {
	m := &Monitor{source: source, log: log, checked: make(chan struct{})}
	m.markChecked = sync.OnceFunc(func() { close(m.checked) })
	m.latest.Store(&result{})
	return m
}

// Check updates the result, and logs the types that have started or stopped failing. It must not be called concurrently.
func (m *Monitor) Check(ctx context.Context) error {
	previous := m.latest.Load().failures
	failures, findErr := m.finder.Find(ctx, m.source, tally.AllTenants, m.source.Policies(), m.source.LedgerTime())
	if findErr != nil {
		failures = previous
	}
	m.logChanges(previous, failures)
	f, queueErr := m.gatherFacts(ctx)
	err := errors.Join(findErr, queueErr)
	m.latest.Store(&result{failures, append(ofQueue(f), ofPauses(f.Pauses)...), err})
	m.markChecked()
	return err
}

// gatherFacts reads the queue, and updates the accounts' histories. After an error, the facts are incomplete.
func (m *Monitor) gatherFacts(ctx context.Context) (facts, error) {
	queue, err := m.source.Queue(ctx)
	now := m.source.LedgerTime()
	m.accounts = m.accounts.next(queue.Accounts, now)
	f := facts{Queue: queue, histories: m.accounts, policies: m.source.Policies(), now: now}
	if err == nil && f.needsBacklog() {
		f.backlog, err = m.source.Backlog(ctx)
	}
	return f, err
}

func (m *Monitor) logChanges(previous, current []failing.Failure) {
	for _, f := range current {
		if !contains(previous, f.Key) {
			m.log.Error("message type is failing", "type", f.Type, "channel", string(f.Channel), "reason", string(f.Reason), "count", f.Failed)
		}
	}
	for _, f := range previous {
		if !contains(current, f.Key) {
			m.log.Info("message type is no longer reported as failing", "type", f.Type, "channel", string(f.Channel))
		}
	}
}

func contains(failures []failing.Failure, key failing.Key) bool {
	return slices.ContainsFunc(failures, func(f failing.Failure) bool { return f.Key == key })
}

// Problems returns the problems that the latest check found. It waits for the first check until ctx is done. After an
// error, the list may be incomplete.
func (m *Monitor) Problems(ctx context.Context) ([]Problem, error) {
	select {
	case <-m.checked:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r := m.latest.Load()
	return append(ofFailures(r.failures, m.source.LedgerTime()), r.blockages...), r.err
}

var typeFailingDesc = prometheus.NewDesc("notifier_type_failing",
	"1 while a message type is failing on a channel, judged over all tenants and nodes.", []string{"type", "channel"}, nil)

// Describe implements prometheus.Collector.
func (m *Monitor) Describe(ch chan<- *prometheus.Desc) { ch <- typeFailingDesc }

// Collect implements prometheus.Collector.
func (m *Monitor) Collect(ch chan<- prometheus.Metric) {
	values := map[failing.Key]float64{}
	policies := m.source.Policies()
	for _, typ := range policies.Types() {
		for _, c := range policies.Policy(typ).Channels {
			values[failing.Key{Type: typ, Channel: c.Channel}] = 0
		}
	}
	for _, f := range m.latest.Load().failures {
		values[f.Key] = 1
	}
	for key, value := range values {
		ch <- prometheus.MustNewConstMetric(typeFailingDesc, prometheus.GaugeValue, value, key.Type, string(key.Channel))
	}
}
