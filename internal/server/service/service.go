// Package service runs what an installation says: it opens the stores and the
// accounts, makes the engine, listens for callers, and drains at the end.
//
// It is given a configuration that has been checked, and changes nothing that belongs
// to the whole process, such as signals: those are the command's.
package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/allowlist"
	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/tracing"
)

// requestDrain is how long requests under way at the end are given.
const requestDrain = 10 * time.Second

// Service is an installation that is open in this process. Nothing is accepted or
// sent before Run.
type Service struct {
	stores    *stores
	engine    *delivery.Engine
	events    *events.Service
	health    *health
	listeners *listeners
	log       *slog.Logger
	accounts  accounts
	allowlist atomic.Pointer[allowlist.List]
}

// Options are what a service is told beside its configuration.
type Options struct {
	// Log takes what the service logs; it is required.
	Log *slog.Logger
	// Tracer is told what the service does; nil: nobody is.
	Tracer *tracing.Tracer
	// Restored says that the ledger was put back to an older state: claim-first is
	// paused until a person resumes it.
	Restored bool
}

// Open opens everything that a project names, which has to be usable. Whoever opens
// a service closes it.
func Open(ctx context.Context, p *config.Project, o Options) (_ *Service, err error) {
	s := &Service{log: o.Log, accounts: accounts{}}
	// The ledger, claims and caps.
	if s.stores, err = openStores(ctx, p.Settings); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if err := store.CheckRegion(ctx, s.stores.ledger, p.Region); err != nil {
		return nil, err
	}
	if err := s.checkAllowlist(ctx, p.Allowlist); err != nil {
		return nil, err
	}
	s.setAllowlist(p.Settings)
	if o.Restored {
		if err := s.stores.pauseRestored(ctx, s.log); err != nil {
			return nil, err
		}
	}

	accounts, err := s.accounts.open(p.Settings)
	if err != nil {
		return nil, err
	}

	metrics := prometheus.NewRegistry()
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	RegisterStoreCounts(metrics, s.stores.ledger.Commits, s.stores.roundTrips)
	if s.events, err = s.openEvents(ctx, p.Tenants, metrics); err != nil {
		return nil, err
	}
	var observer delivery.Observer
	if o.Tracer != nil {
		observer = o.Tracer
	}
	s.engine, err = delivery.New(delivery.Config{
		Observer:    observer,
		Ledger:      s.stores.ledger,
		Claims:      s.stores.claims,
		Caps:        s.stores.caps,
		Rates:       s.stores.rates,
		Store:       s.stores.shared,
		LedgerAudit: s.stores.audit,
		Policies:    p.Policies,
		Templates:   p.Templates,
		Kinds:       p.Channels.Kinds(),
		Accounts:    accounts,
		Allow:       s.allows,
		PublicURL:   p.PublicURL,
		LinkSecret:  s.stores.ledger.LinkSecret(),
		SoleOwner:   s.stores.embedded,
		Registerer:  metrics,
		Log:         s.log,
	})
	if err != nil {
		return nil, fmt.Errorf("create delivery engine: %w", err)
	}

	s.health = &health{engine: s.engine}
	accepter := o.Tracer.Accepter(limitTenants(p.Tenants, s.engine, s.stores.rates, metrics, s.log))
	s.listeners, err = listen(p.Settings, &backend{
		Engine:   s.engine,
		accepter: accepter,
		fanouts:  delivery.NewFanouts(s.engine),
		limits:   calls.NewLimits(),
		regions:  p.HomeRegions(),
		health:   s.health,
		sessions: s.stores.ledger,
		events:   s.events,
		tracer:   o.Tracer,
		metrics:  metrics,
		secret:   s.stores.ledger.LinkSecret(),
		log:      s.log,
	})
	if err != nil {
		return nil, err
	}
	s.registerHealth(metrics)
	s.stores.logNames(s.log)
	if finished, err := store.Query(ctx, s.stores.ledger.UpgradeFinished); err == nil && !finished {
		s.log.Info(`upgrade not finished; after upgrading all nodes, run "notifier migrate -finish" to enable the new features`)
	}
	s.log.Info("worker started", "owner", string(s.engine.Owner()))
	return s, nil
}

// Close closes everything that Open opened, the last first. Run has ended, or was
// never called.
func (s *Service) Close() error {
	if s.listeners != nil {
		s.listeners.close()
	}
	s.accounts.close()
	return s.stores.Close()
}

// URL is where the service is reached by HTTP.
func (s *Service) URL() string {
	return s.listeners.scheme + "://" + s.listeners.onHTTP.Addr().String()
}

// AdminURL is where the dashboard and the metrics are reached: at an address of their
// own, or at URL.
func (s *Service) AdminURL() string {
	if s.listeners.admin == nil {
		return s.URL()
	}
	return s.listeners.scheme + "://" + s.listeners.onAdmin.Addr().String()
}

// GRPCAddr is where it listens for gRPC; empty: it does not.
func (s *Service) GRPCAddr() string {
	if s.listeners.grpc == nil {
		return ""
	}
	return s.listeners.onGRPC.Addr().String()
}

// Run serves until ctx ends or a part fails, then drains: no new notifications
// and attempts, then the outcomes of those under way, then no more answers. It
// calls ready once, when notifications are accepted. It can be called once.
func (s *Service) Run(ctx context.Context, ready func()) error {
	if s.stores.maintain != nil {
		maintaining, stopMaintaining := context.WithCancel(ctx)
		var maintained sync.WaitGroup
		maintained.Go(func() { s.stores.maintain(maintaining, s.log) })
		defer maintained.Wait()
		defer stopMaintaining()
	}

	eventsCtx, stopEvents := context.WithCancel(ctx)
	var publishing sync.WaitGroup
	publishing.Go(func() { s.events.Run(eventsCtx) })
	defer publishing.Wait()
	defer stopEvents()

	// The engine outlives ctx: it is told to end when everybody can know.
	engineCtx, stopEngine := context.WithCancel(context.WithoutCancel(ctx))
	defer stopEngine()
	engineEnd, serverEnd := make(chan error, 1), make(chan error, 1)
	go func() { engineEnd <- s.engine.Run(engineCtx) }()
	go func() { serverEnd <- s.listeners.serve() }()
	var announcing sync.WaitGroup
	announcing.Go(func() { s.announce(ctx, ready) })
	defer announcing.Wait() // it ends with draining

	var failed error
	select {
	case <-ctx.Done():
		s.log.Info("draining")
	case err := <-engineEnd:
		failed = fmt.Errorf("run delivery engine: %w", err)
		engineEnd <- nil
	case err := <-serverEnd:
		failed = err
		serverEnd <- nil
	}

	// While calls end, /readyz says so, and whoever sends is told to come back.
	s.listeners.drain()
	stopEngine()
	// An engine that was still starting up has not got to do anything.
	if err := <-engineEnd; err != nil && !errors.Is(err, context.Canceled) {
		failed = errors.Join(failed, fmt.Errorf("stop delivery engine: %w", err))
	}
	shut, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestDrain)
	defer cancel()
	if err := s.listeners.shutdown(shut); err != nil {
		s.log.Warn("in-flight requests aborted during shutdown", slog.Any("error", err))
	}
	return errors.Join(failed, <-serverEnd)
}

// startNote is how often a service that is not ready logs why.
const startNote = 10 * time.Second

// announce calls ready once notifications are accepted. Before that /readyz says
// why not, and so does the log if it takes long.
func (s *Service) announce(ctx context.Context, ready func()) {
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	note := time.NewTicker(startNote)
	defer note.Stop()
	for {
		_, err := s.engine.Ready(ctx)
		if err == nil {
			ready()
			return
		}
		select {
		case <-look.C:
		case <-note.C:
			s.log.Info("not ready yet", slog.Any("error", err))
		case <-s.listeners.draining:
			return
		}
	}
}
