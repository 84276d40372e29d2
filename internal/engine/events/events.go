// Package events runs the event feeds: it publishes captured changes, serves reads, pushes
// webhooks and deletes old events. Every node runs it, and the ledger coordinates them.
package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/feed"
	"github.com/notifier/notifier/internal/storage/job"
)

const (
	pollInterval        = 250 * time.Millisecond
	maintenanceInterval = time.Minute
	// batchSize limits the events per transaction, because SQLite's other writes wait for it.
	batchSize = 500
)

// Config configures a Service.
type Config struct {
	Ledger store.EventLog
	// Tenants lists the tenants that have a feed.
	Tenants    map[string]Webhook
	Registerer prometheus.Registerer
	Log        *slog.Logger
}

// Service runs the feeds of the configured tenants. Without tenants it does nothing.
type Service struct {
	ledger  store.EventLog
	tenants []string
	pushers map[string]*pusher
	metrics *metrics
	log     *slog.Logger
	// capturing is false while the ledger's triggers are missing.
	capturing atomic.Bool
}

// Open registers the feeds. Call it before the engine starts, so that no outcome is missed.
func Open(ctx context.Context, cfg Config) (*Service, error) {
	s := &Service{ledger: cfg.Ledger, tenants: slices.Sorted(maps.Keys(cfg.Tenants)), pushers: map[string]*pusher{}, log: cfg.Log}
	if len(s.tenants) == 0 {
		return s, nil
	}
	s.metrics = newMetrics(cfg.Registerer)
	for tenant, hook := range cfg.Tenants {
		if hook.URL == "" {
			continue
		}
		p, err := s.newPusher(tenant, hook)
		if err != nil {
			return nil, fmt.Errorf("open the event webhook of tenant %q: %w", tenant, err)
		}
		s.pushers[tenant] = p
	}
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	if err := s.ledger.RegisterFeeds(ctx, s.tenants); err != nil {
		return nil, err
	}
	if _, err := s.refreshStatus(ctx); err != nil {
		s.capturing.Store(true) // until it is known; the publishing job retries, and reports the failure
	}
	return s, nil
}

// Run pushes events to the tenants' webhooks until ctx is done. A webhook in flight is then aborted,
// and retried by the next node.
func (s *Service) Run(ctx context.Context) {
	var pushers sync.WaitGroup
	for _, p := range s.pushers {
		pushers.Go(func() { p.run(ctx) })
	}
	pushers.Wait()
}

// Jobs returns the jobs that publish events, keep the feeds registered and delete old events.
func (s *Service) Jobs() []job.Job {
	if len(s.tenants) == 0 {
		return nil
	}
	return []job.Job{
		{Name: "event publishing", Interval: pollInterval, Timeout: 2 * store.Timeout, Run: s.countFailures(s.publishEvents)},
		{Name: "event feed registration", Interval: maintenanceInterval, Delay: maintenanceInterval, Run: s.countFailures(s.registerFeeds)},
		// After a long downtime, the delay lets webhooks resume before old events are deleted.
		{Name: "event retention", Interval: maintenanceInterval, Delay: maintenanceInterval, Run: s.countFailures(s.trimEvents)},
	}
}

func (s *Service) countFailures(run func(context.Context) (bool, error)) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		more, err := run(ctx)
		if err != nil && !errors.Is(err, context.Canceled) {
			s.metrics.publishFailures.Inc()
		}
		return more, err
	}
}

// publishEvents publishes one batch, unless the status shows that nothing is waiting.
func (s *Service) publishEvents(ctx context.Context) (more bool, err error) {
	status, statusErr := store.Query(ctx, s.refreshStatus)
	if statusErr == nil && !status.Unpublished {
		return false, s.checkCapturing()
	}
	consumed, err := s.ledger.PublishEvents(ctx, batchSize)
	return consumed >= batchSize, errors.Join(statusErr, err)
}

func (s *Service) registerFeeds(ctx context.Context) (more bool, err error) {
	return false, s.ledger.RegisterFeeds(ctx, s.tenants)
}

func (s *Service) trimEvents(ctx context.Context) (more bool, err error) {
	deleted, err := s.ledger.TrimEvents(ctx, batchSize)
	return deleted >= batchSize, err
}

// refreshStatus updates the gauges and wakes the pushers that have work.
func (s *Service) refreshStatus(ctx context.Context) (feed.Status, error) {
	status, err := s.ledger.FeedStatus(ctx)
	if err != nil {
		return status, err
	}
	s.capturing.Store(status.Capturing)
	s.metrics.publishLag.Set(status.PublishLag.Seconds())
	for tenant, p := range s.pushers {
		t := status.Tenants[tenant]
		s.metrics.pending.WithLabelValues(tenant).Set(float64(t.Pending))
		s.metrics.pushLag.WithLabelValues(tenant).Set(t.PushLag.Seconds())
		if p.headStart.recordStatus(t, p.now()) {
			p.wake()
		}
	}
	return status, nil
}

// Events returns up to limit of a tenant's events that follow cursor.
func (s *Service) Events(ctx context.Context, tenant, cursor string, limit int) (notifier.EventPage, error) {
	if err := s.checkFeedAvailable(tenant); err != nil {
		return notifier.EventPage{}, err
	}
	return store.Read(ctx, func(ctx context.Context) (notifier.EventPage, error) {
		return s.ledger.Events(ctx, tenant, cursor, limit)
	})
}

// Status is the progress of one tenant's feed, across all nodes.
type Status struct {
	// PublishLag is the age of the oldest unpublished change of any tenant.
	PublishLag time.Duration
	// Pushing is true if the tenant has a webhook. Otherwise PushStatus is zero.
	Pushing bool
	feed.PushStatus
}

// Status returns the progress of a tenant's feed, or CodeNotFound if it has none.
func (s *Service) Status(ctx context.Context, tenant string) (Status, error) {
	if err := s.checkFeedAvailable(tenant); err != nil {
		return Status{}, err
	}
	all, err := store.Read(ctx, s.ledger.FeedStatus)
	if err != nil || s.pushers[tenant] == nil {
		return Status{PublishLag: all.PublishLag}, err
	}
	return Status{PublishLag: all.PublishLag, Pushing: true, PushStatus: all.Tenants[tenant]}, nil
}

func (s *Service) checkFeedAvailable(tenant string) error {
	if !slices.Contains(s.tenants, tenant) {
		return &notifier.Error{Code: notifier.CodeNotFound, Field: "path",
			Message: fmt.Sprintf("events are not enabled for this tenant: set tenants.%s.events to {} in notifier.yaml and restart", tenant)}
	}
	return s.checkCapturing()
}

func (s *Service) checkCapturing() error {
	if !s.capturing.Load() {
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: `the ledger is not recording events: run "notifier migrate -events"`}
	}
	return nil
}
