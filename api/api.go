// Package api is the HTTP surface: it authenticates callers, reads requests
// strictly, hands them to an Accepter and shows what a Reader knows.
//
// A 202 or 200 to a POST follows the commit. A 4xx says that nothing was
// stored and the key is free; a 5xx, or no answer, that the request may have
// been stored: the same key, sent again, tells. Every error is a problem
// document (RFC 9457) whose code is one of notifier.Code.
//
// The package decides nothing about policies, templates or delivery. It opens
// no listener: NewServer has the limits, its caller serves and shuts down.
package api

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// DefaultTenant is every caller's tenant while there are no API keys.
const DefaultTenant = calls.DefaultTenant

// Key is an API key as the configuration holds it: the hash, not the secret.
type Key = calls.Key

// Scope is what a key may be used for.
type Scope = calls.Scope

// The scopes.
const (
	ScopeSend    = calls.ScopeSend
	ScopeRead    = calls.ScopeRead
	ScopeOperate = calls.ScopeOperate
	ScopeEvents  = calls.ScopeEvents
	ScopeMetrics = calls.ScopeMetrics
)

// What a handler is made of. Other doors of the service are made of the same.
type (
	// Accepter takes requests in. When it returns without error the request is
	// durable; an error that is not an *notifier.Error of a 4xx code leaves open
	// whether it is.
	Accepter = calls.Accepter
	// Reader shows a tenant's notifications. What is not there, or is another
	// tenant's, is an *notifier.Error with CodeNotFound.
	Reader = calls.Reader
	// Searcher finds a tenant's notifications by what is known of their deliveries.
	Searcher = calls.Searcher
	// Waiter blocks until every delivery of a notification is finished, or ctx ends.
	Waiter = calls.Waiter
	// Health says whether a notification can be accepted now, and what is degraded
	// meanwhile. The message of an *notifier.Error is shown to callers; any other
	// error is logged only.
	Health = calls.Health
	// Pauser places, ends and lists pauses. Both writes are idempotent.
	Pauser = calls.Pauser
	// Suppressor places, undoes and lists suppressions of a tenant. Both writes may
	// be retried safely.
	Suppressor = calls.Suppressor
	// Canceller cancels unfinished deliveries. It is idempotent.
	Canceller = calls.Canceller
	// Resolver records manual resolutions. It is idempotent.
	Resolver = calls.Resolver
	// Redriver resends failed deliveries. It is idempotent.
	Redriver = calls.Redriver
)

// Pages are for people with a browser. They have paths of their own beside the API's.
type Pages interface {
	http.Handler
	// Serves reports whether a path is one of theirs.
	Serves(path string) bool
}

// Config is what a handler is made of. Accepter and Reader are required.
type Config struct {
	Accepter Accepter
	// Reader also serves /v1/caps if it has the CapUsage method of delivery.Engine.
	Reader Reader
	// Waiter serves "Prefer: wait"; nil: the preference is not applied.
	Waiter Waiter
	// Health serves /readyz; nil: always ready.
	Health Health
	// Searcher serves searches of /v1/notifications; nil: they are found by key alone.
	Searcher Searcher
	// Pauser serves /v1/pauses; nil: not found.
	Pauser Pauser
	// Suppressor serves /v1/suppressions; nil: not found.
	Suppressor Suppressor
	// Canceller, Resolver and Redriver serve what people do about deliveries: nil,
	// there is nothing at their paths.
	Canceller Canceller
	Resolver  Resolver
	Redriver  Redriver
	// Fanouts serves /v1/fanouts, unless it is nil. See delivery.NewFanouts.
	Fanouts calls.Fanouts
	// Receiver serves /v1/receipts; nil: not found.
	Receiver Receiver
	// PublicURL is where providers reach this server, without a slash at its end.
	PublicURL string
	// Links handles unsubscribe links. If nil, every link is invalid.
	Links Unsubscriber
	// Metrics serves /metrics; nil: not found.
	Metrics http.Handler
	// Pages are served at what is no path of the API; nil: there are none.
	Pages Pages
	// AdminOnly leaves nothing but Metrics and Pages: for an address of their own.
	AdminOnly bool
	// Registerer takes the handler's own metrics; nil: they are kept nowhere.
	Registerer prometheus.Registerer
	// Keys are the credentials. None: only loopback hosts are served, and
	// every caller is DefaultTenant.
	Keys []Key
	// Ring has the credentials where other doors share them; then Keys is not looked
	// at. Nil: it is made of Keys.
	Ring *calls.Ring
	// Limits is the capacity for batches and large bodies that the handler shares with the
	// gRPC API. If nil, the handler has its own.
	Limits *calls.Limits
	// Regions determines which requests belong to another installation. It is optional.
	Regions calls.Regions
	// Log gets one line per fault. Nil: slog.Default.
	Log *slog.Logger
	// Draining, when closed, ends waits at once and turns /readyz to 503.
	// Nil: never.
	Draining <-chan struct{}
}
