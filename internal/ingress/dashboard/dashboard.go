// Package dashboard serves the web console, where operators monitor deliveries, investigate
// notifications and act on failures.
//
// Like the HTTP and gRPC APIs, it delegates authorization and actions to a calls.Service. Pages
// are rendered on the server, load no external resources and work without JavaScript. All
// links and redirects are relative, so a reverse proxy can serve them under any path.
package dashboard

import (
	"context"
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/engine/failing"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/policy"
)

// Engine provides the data that the pages show beyond the API's calls. operations.Service implements it.
type Engine interface {
	// Tallies returns a tenant's delivery counts per interval.
	Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) ([]ledger.Tally, error)
	// Content returns a delivery's content. Removed content is a *notifier.Error with CodeNotFound.
	Content(ctx context.Context, tenant string, id notifier.DeliveryID) (notifier.Content, error)
	// AccountViews returns the state of this node's provider accounts.
	AccountViews() []alarm.AccountView
	// Backlog counts the unfinished deliveries of all tenants.
	Backlog(ctx context.Context) ([]ledger.Backlog, error)
	LedgerTime() time.Time
}

// EventFeed reports the lag of a tenant's event feed. A tenant without a feed is a *notifier.Error with CodeNotFound.
type EventFeed interface {
	Status(ctx context.Context, tenant string) (events.Status, error)
}

// Inspector provides addresses, subjects, Message-IDs, previews and counts. operations.Service implements it.
type Inspector interface {
	Inspect(ctx context.Context, tenant string, d *notifier.DeliveryState) (admin.Details, error)
	Preview(ctx context.Context, tenant, typ string, id notifier.DeliveryID) (address string, c notifier.Content, err error)
	SampleMember(ctx context.Context, f *fanout.Fanout) (n *notifier.Notification, paused bool, err error)
	Versions(ctx context.Context, n *notifier.Notification) ([]admin.Version, error)
	Rules() *requests.Rules
	SearchUnresolved(ctx context.Context, tenant string) (admin.UnresolvedGroups, error)
	CountWaiting(ctx context.Context, channel notifier.Channel, account string) ([]waiting.Count, error)
	CountSlow(ctx context.Context, age time.Duration) ([]waiting.Slow, error)
	CountHeld(ctx context.Context, p *notifier.Pause) (admin.Count, error)
	CountSelected(ctx context.Context, tenant string, f notifier.Filter) (admin.Count, error)
	CancelHeld(ctx context.Context, p *notifier.Pause, cursor string, by notifier.Cancellation) (notifier.Acted, error)
}

// Config holds a dashboard's dependencies.
type Config struct {
	// Calls authorizes and performs API calls.
	Calls     *calls.Service
	Engine    Engine
	Inspector Inspector
	Events    EventFeed
	// Sessions stores sign-outs.
	Sessions Sessions
	// Secret signs session cookies, and must be the same on all nodes.
	Secret []byte
	// TLS is true if the listener itself serves HTTPS.
	TLS bool
	// APIPort is the port of the HTTP API, or empty if the dashboard shares its listener.
	APIPort string
	Log     *slog.Logger
}

// Dashboard serves the pages.
type Dashboard struct {
	cfg    Config
	calls  *calls.Service
	signer signer
	log    *slog.Logger
	assets map[string]asset

	sessionKeys sessionKeys

	finder   failing.Finder
	failures cache[[]failing.Failure]
	// lastDay holds each tenant's expiries by type.
	lastDay cache[map[string]int64]

	tallies    cache[[]ledger.Tally]
	backlog    cache[[]ledger.Backlog]
	waiting    cache[[]waiting.Count]
	slow       cache[[]waiting.Slow]
	unresolved cache[admin.UnresolvedGroups]

	// countingWaiting is full while an account's waiting deliveries are counted.
	countingWaiting chan struct{}
}

// New returns a dashboard.
func New(cfg Config) *Dashboard {
	d := &Dashboard{cfg: cfg, calls: cfg.Calls, signer: newSigner(cfg.Secret), log: cfg.Log, assets: readAssets()}
	d.unresolved.timeout = countTimeout
	d.waiting.pacesFailures = true
	d.countingWaiting = make(chan struct{}, 1)
	return d
}

func (d *Dashboard) now() time.Time { return d.cfg.Engine.LedgerTime() }

// policies returns the active policies.
func (d *Dashboard) policies() *policy.Set { return d.calls.Backend.Policies() }

// policy returns a type's policy, or nil.
func (d *Dashboard) policy(name string) *policy.Policy { return d.policies().Policy(name) }

// allowedTypes returns the message types that the caller may access.
func (d *Dashboard) allowedTypes(who *calls.Caller) (names []string) {
	for _, name := range d.policies().Types() {
		if who.RequireType(name) == nil {
			names = append(names, name)
		}
	}
	return names
}
