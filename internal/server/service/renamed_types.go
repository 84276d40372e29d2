package service

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/notifier/notifier"
)

// renameCheckTimeout limits the search for the suppressions of removed types. No index covers their type, so it can read
// every active suppression once for each type.
const renameCheckTimeout = time.Minute

type suppressionLister interface {
	Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error)
}

// WarnOfRenamedTypes logs a warning for each type that a reload may have renamed although it has active suppressions,
// because the new name inherits them only through renamed_from.
// It can take a minute, and may run during later reloads.
func (s *Service) WarnOfRenamedTypes(ctx context.Context, added, removed []string) {
	check := renameCheck{suppressions: s.ops, tenants: s.listeners.ring.Tenants(), log: s.log}
	check.run(ctx, added, removed)
}

type renameCheck struct {
	suppressions suppressionLister
	tenants      []string
	log          *slog.Logger
}

func (c renameCheck) run(ctx context.Context, added, removed []string) {
	if len(added) == 0 {
		return // the types were retired
	}
	ctx, cancel := context.WithTimeout(ctx, renameCheckTimeout)
	defer cancel()
	for _, typ := range removed {
		tenant, err := c.findTenant(ctx, typ)
		switch {
		case errors.Is(ctx.Err(), context.Canceled):
			return // the server is stopping
		case err != nil:
			c.log.Warn("could not check a removed type for unsubscribes or other suppressions: if you renamed it, they no longer apply",
				"type", typ, "added", added, "err", err)
		case tenant != "":
			c.log.Warn("a removed type has unsubscribes or other suppressions: if you renamed it, add it to renamed_from, or they no longer apply",
				"type", typ, "added", added, "tenant", tenant)
		}
	}
}

// findTenant returns the first tenant that has an active suppression of a type, or "".
func (c renameCheck) findTenant(ctx context.Context, typ string) (string, error) {
	for _, tenant := range c.tenants {
		found, err := c.suppressions.Suppressions(ctx, notifier.SuppressionFilter{Tenant: tenant, Type: typ, Limit: 1})
		if err != nil {
			return "", err
		}
		if len(found) > 0 {
			return tenant, nil
		}
	}
	return "", nil
}
