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
	PossibleRenames(ctx context.Context) (map[string][]string, error)
}

// Monitor holds the result of a periodic check of the ledger. Polls and scrapes only read that result, so they cause no
// queries, however many there are. It is safe for concurrent use.
type Monitor struct {
	source   Source
	log      Log
	finder   failing.Finder
	accounts accountHistories
	// failures is kept from the previous check if the counts cannot be read.
	failures []failing.Failure

	latest atomic.Pointer[[]Problem]
	// checked is closed when the first check has ended.
	checked     chan struct{}
	markChecked func()
}

// NewMonitor returns a Monitor that has not checked yet.
func NewMonitor(source Source, log *slog.Logger) *Monitor {
	m := &Monitor{source: source, log: Log{Logger: log}, checked: make(chan struct{})}
	m.markChecked = sync.OnceFunc(func() { close(m.checked) })
	m.latest.Store(&[]Problem{New(CheckFailed, Subject{})})
	return m
}

// Check updates the result, and logs the types that have started or stopped failing. It must not be called concurrently.
func (m *Monitor) Check(ctx context.Context) error {
	failures, findErr := m.finder.Find(ctx, m.source, tally.AllTenants, m.source.Policies(), m.source.LedgerTime())
	if findErr == nil {
		m.failures = failures
	}
	f, queueErr := m.gatherFacts(ctx)
	problems := slices.Concat(ofFailures(m.failures, f.now), ofQueue(f), ofPauses(f.Pauses), ofRenames(f), ofTenantAccounts(f.Queue, f.policies, f.now))
	err := errors.Join(findErr, queueErr)
	if err != nil {
		problems = append(problems, New(CheckFailed, Subject{}))
	}
	m.log.Update(problems, f.now)
	m.latest.Store(&problems)
	m.markChecked()
	return err
}

// gatherFacts reads the queue, and updates the accounts' histories. After an error, the facts are incomplete.
func (m *Monitor) gatherFacts(ctx context.Context) (facts, error) {
	queue, err := m.source.Queue(ctx)
	now := m.source.LedgerTime()
	m.accounts = m.accounts.next(queue.Accounts, now)
	f := facts{Queue: queue, histories: m.accounts, policies: m.source.Policies(), now: now}
	if err == nil {
		f.possibleRenames, err = m.source.PossibleRenames(ctx)
	}
	if err == nil && f.needsBacklog() {
		f.backlog, err = m.source.Backlog(ctx)
	}
	return f, err
}

// AwaitCheck waits until the first check has ended, or ctx is done.
func (m *Monitor) AwaitCheck(ctx context.Context) {
	select {
	case <-m.checked:
	case <-ctx.Done():
	}
}

// Problems returns the problems that the latest check found. They include CheckFailed if that check had an error, or if
// none has ended.
func (m *Monitor) Problems() []Problem { return slices.Clone(*m.latest.Load()) }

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
	for _, p := range m.Problems() {
		if p.Kind == TypeFailing {
			values[p.Subject.Type] = 1
		}
	}
	for key, value := range values {
		ch <- prometheus.MustNewConstMetric(typeFailingDesc, prometheus.GaugeValue, value, key.Type, string(key.Channel))
	}
}
