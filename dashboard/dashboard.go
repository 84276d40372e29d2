// Package dashboard is the service as people see it: pages that say whether a
// message was sent, how often, and why not, and with which a person on call pauses,
// settles and sends again.
//
// It is a door beside the HTTP and the gRPC API, and hands all that they offer as well
// to the same calls.Desk. What it needs on top it declares as interfaces of its own,
// each of which may be missing.
//
// The pages are written by the server, need nothing from another host, and work
// without scripts. With them, a page fetches itself anew every few seconds.
package dashboard

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/policy"
)

// Tallier counts what became of a tenant's deliveries, in spans of step since a time.
type Tallier interface {
	Tallies(ctx context.Context, tenant string, since time.Time, step time.Duration) ([]notifier.Tally, error)
}

// Settler lists what a person may do something about.
type Settler interface {
	ToSettle(ctx context.Context, tenant string) ([]notifier.ToSettle, error)
}

// Archive has what deliveries say. What is no longer kept is an *notifier.Error with
// CodeNotFound.
type Archive interface {
	Content(ctx context.Context, tenant string, id notifier.DeliveryID) (notifier.Content, error)
}

// Accounts shows the provider accounts as this process uses them.
type Accounts interface {
	AccountViews() []notifier.AccountView
}

// Queue counts what waits, of all tenants, if something has been due for so long.
type Queue interface {
	Late(ctx context.Context, by time.Duration) ([]notifier.Backlog, error)
}

// Clock tells the time that the times of notifications are told by.
type Clock interface {
	LedgerTime() time.Time
}

// Policies has the policies that hold now.
type Policies interface {
	Policies() *policy.Set
}

// Config is what a dashboard is made of. Of the interfaces each may be nil: then its
// part of a page says that there is nothing to tell.
type Config struct {
	// Desk does what the APIs offer too. It is required, with its Ring.
	Desk     *calls.Desk
	Tallier  Tallier
	Settler  Settler
	Archive  Archive
	Accounts Accounts
	Queue    Queue
	Policies Policies
	// Clock is the ledger's; nil: it is the same as this node's.
	Clock Clock
	// Sessions stores sign-outs. If it is nil, signing out only deletes the cookie.
	Sessions Sessions
	// Secret seals the cookies of those who have signed in. All nodes that share it let
	// them in; nil: this process alone does.
	Secret []byte
	// TLS says that browsers reach the pages by HTTPS on this very port.
	TLS bool
	Log *slog.Logger
}

// Dashboard serves the pages.
type Dashboard struct {
	cfg    Config
	desk   *calls.Desk
	signer signer
	log    *slog.Logger
	assets map[string]asset

	tallies  cache[[]notifier.Tally]
	backlog  cache[[]notifier.Backlog]
	toSettle cache[[]notifier.ToSettle]
}

// New returns a dashboard. It panics without a Desk.
func New(cfg Config) *Dashboard {
	if cfg.Desk == nil || cfg.Desk.Ring == nil {
		panic("dashboard: Config needs a Desk with a Ring")
	}
	if cfg.Secret == nil {
		cfg.Secret = []byte(rand.Text())
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	return &Dashboard{cfg: cfg, desk: cfg.Desk, signer: newSigner(cfg.Secret), log: cfg.Log, assets: readAssets()}
}

// groups are what a person may do something about, if the ledger can tell.
func (d *Dashboard) groups(v *request) ([]notifier.ToSettle, error) {
	if d.cfg.Settler == nil {
		return nil, nil
	}
	return d.toSettle.get(v.Context(), v.who.Tenant, func(ctx context.Context) ([]notifier.ToSettle, error) {
		return d.cfg.Settler.ToSettle(ctx, v.who.Tenant)
	})
}

// now is what the times that a page shows are held against.
func (d *Dashboard) now() time.Time {
	if d.cfg.Clock == nil {
		return time.Now()
	}
	return d.cfg.Clock.LedgerTime()
}

// policies are those that hold now; nil: nobody knows them.
func (d *Dashboard) policies() *policy.Set {
	if d.cfg.Policies == nil {
		return nil
	}
	return d.cfg.Policies.Policies()
}

// policy is that of a type; nil: there is none, or nobody knows.
func (d *Dashboard) policy(name string) *policy.Policy {
	if set := d.policies(); set != nil {
		return set.Policy(name)
	}
	return nil
}

// types are the message types that the caller may see.
func (d *Dashboard) types(who *calls.Caller) (names []string) {
	set := d.policies()
	if set == nil {
		return nil
	}
	for _, name := range set.Types() {
		if who.MayType(name) == nil {
			names = append(names, name)
		}
	}
	return names
}
