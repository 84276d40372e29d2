// Package calls is what callers can ask for, whichever door they came in by.
//
// A door, such as the HTTP API, reads a request and writes an answer in its own
// encoding. Who may ask for what, which limits hold, and what is done stand here,
// so that all doors agree. Errors are *notifier.Error where a caller is at fault,
// with the field named as in the HTTP API.
package calls

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

// Accepter takes requests in. When it returns without error the request is
// durable; an error that is not an *notifier.Error of a caller's code leaves open
// whether it is.
type Accepter interface {
	Accept(ctx context.Context, req notifier.Request) (notifier.Accepted, error)
}

// Reader shows a tenant's notifications. What is not there, or is another
// tenant's, is an *notifier.Error with CodeNotFound.
type Reader interface {
	Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error)
	ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error)
}

// Waiter blocks until every delivery of a notification is finished, or ctx ends.
type Waiter interface {
	Wait(ctx context.Context, tenant string, id notifier.ID) error
}

// Health says whether a notification can be accepted now, and what is degraded
// meanwhile. The message of an *notifier.Error is shown to callers; any other
// error is logged only.
type Health interface {
	Ready(ctx context.Context) (degraded []string, err error)
}

// Pauser places, ends and lists pauses. Both writes may be said again: the same
// pause is placed once, and ended once.
type Pauser interface {
	Pause(ctx context.Context, p notifier.Pause) (notifier.Pause, error)
	// Resume ends a pause; by and why are kept with it.
	Resume(ctx context.Context, id, by, why string) (notifier.Pause, error)
	Pauses(ctx context.Context) ([]notifier.Pause, error)
	// PausesEnded lists those that have ended since a time, the last first.
	PausesEnded(ctx context.Context, since time.Time) ([]notifier.Pause, error)
}

// Suppressor places, undoes and lists suppressions of a tenant. Both writes may
// be said again: the same suppression is placed once, and undone once.
type Suppressor interface {
	Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error)
	// Unsuppress undoes one; by and why are kept with it.
	Unsuppress(ctx context.Context, tenant, id, by, why string) (notifier.Suppression, error)
	// Suppressions lists those in force, the newest first, at most f.Limit.
	Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error)
}

// Config is what a Desk is made of.
type Config struct {
	Accepter Accepter
	Reader   Reader
	// Searcher finds notifications; nil: they are found by id and key alone.
	Searcher Searcher
	// Waiter holds answers until all is settled; nil: none is held.
	Waiter Waiter
	// Health says whether notifications are accepted; nil: always.
	Health     Health
	Pauser     Pauser
	Suppressor Suppressor
	Canceller  Canceller
	Resolver   Resolver
	Redriver   Redriver
	Fanouts    Fanouts
	// Ring is who may call. Doors that share it have the same keys at every moment.
	Ring *Ring
	// Limits is shared by all APIs of a node. If nil, the desk has its own.
	Limits *Limits
	// Regions determines which requests belong to another installation.
	Regions Regions
	// Registerer takes the metrics, which all desks of a registry share; nil: they
	// are kept nowhere.
	Registerer prometheus.Registerer
	Log        *slog.Logger
	// Draining, when closed, ends waits at once. Nil: never.
	Draining <-chan struct{}
}

// Desk does what the callers of one door ask for. The door authenticates them and
// checks the scope first, before it reads a request.
type Desk struct {
	Config
	waits  chan struct{}
	accept prometheus.Histogram
}

// NewDesk returns a desk. It panics when Registerer has other metrics of its names.
func NewDesk(cfg Config) *Desk {
	if cfg.Limits == nil {
		cfg.Limits = NewLimits()
	}
	d := &Desk{Config: cfg, waits: make(chan struct{}, MaxWaits), accept: prometheus.NewHistogram(prometheus.HistogramOpts{
		Name:    "notifier_accept_seconds",
		Help:    "Time from reading the request body to the ledger commit, for accepted and replayed requests.",
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
	})}
	if cfg.Registerer == nil {
		return d
	}
	err := cfg.Registerer.Register(d.accept)
	if there, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		d.accept = there.ExistingCollector.(prometheus.Histogram)
	} else if err != nil {
		panic(err)
	}
	return d
}
