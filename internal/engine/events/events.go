// Package events runs the event feeds: it publishes captured changes, serves reads, pushes
// webhooks and deletes old events. Every node runs it, and the ledger coordinates them.
package events

import (
	"context"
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
	// nextMaintenance is used only by Run.
	nextMaintenance time.Time
}

// Open registers the feeds. Call it before the engine starts, so that no outcome is missed.
func Open(ctx context.Context, cfg Config) (*Service, error) {
	s := &Service{ledger: cfg.Ledger, tenants: slices.Sorted(maps.Keys(cfg.Tenants)), pushers: map[string]*pusher{}, log: cfg.Log,
		// Delay the first trim, so that after a long downtime webhooks can resume before old events are deleted.
		nextMaintenance: time.Now().Add(maintenanceInterval)}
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
		return nil, err
	}
	return s, nil
}

// Run publishes, pushes and trims events until ctx is done. A webhook in flight is then aborted,
// and retried by the next node.
func (s *Service) Run(ctx context.Context) {
	if len(s.tenants) == 0 {
		return
	}
	var pushers sync.WaitGroup
	defer pushers.Wait()
	for _, p := range s.pushers {
		pushers.Go(func() { p.run(ctx) })
	}
	var logged time.Time
	for ctx.Err() == nil {
		more, err := store.Query(ctx, s.runJobs)
		if err != nil && ctx.Err() == nil {
			s.metrics.publishFailures.Inc()
			if time.Since(logged) > time.Minute {
				logged = time.Now()
				s.log.Error("failed to publish events", "error", err)
			}
		}
		if err != nil || !more {
			select {
			case <-time.After(pollInterval):
			case <-ctx.Done():
			}
		}
	}
}

// runJobs does one batch of publishing and maintenance, and reports whether more work is waiting.
func (s *Service) runJobs(ctx context.Context) (more bool, err error) {
	status, err := s.refreshStatus(ctx)
	if err != nil {
		return false, err
	}
	if time.Now().After(s.nextMaintenance) {
		if more, err = s.maintainFeeds(ctx); !more {
			s.nextMaintenance = time.Now().Add(maintenanceInterval)
		}
		if err != nil {
			return false, err
		}
	}
	if status.Unpublished {
		consumed, err := s.ledger.PublishEvents(ctx, batchSize)
		return more || consumed >= batchSize, err
	}
	return more, s.checkCapturing()
}

// maintainFeeds keeps the feeds registered and trims one batch of events.
func (s *Service) maintainFeeds(ctx context.Context) (more bool, err error) {
	if err := s.ledger.RegisterFeeds(ctx, s.tenants); err != nil {
		return false, err
	}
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
		if t.Pending > 0 && !t.Leased {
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
