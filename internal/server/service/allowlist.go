package service

import (
	"context"
	"errors"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/allowlist"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/server/config"
)

// checkAllowlist returns an error if list is not empty and nodes of older releases, which ignore it, may still run.
func (s *Service) checkAllowlist(ctx context.Context, list allowlist.List) error {
	if len(list) == 0 {
		return nil
	}
	if finished, err := store.Query(ctx, s.stores.ledger.UpgradeFinished); err != nil || finished {
		return err
	}
	return errors.New(`the "only" allowlist requires a finished upgrade, because older nodes would ignore it: stop or upgrade them, then run "notifier migrate -finish"`)
}

// setAllowlist activates the allowlist, and warns about empty lists that restrict nothing.
func (s *Service) setAllowlist(c *config.Settings) {
	s.allowlist.Store(new(c.Allowlist))
	if len(c.Allowlist) > 0 {
		s.log.Info("allowlist active: other addresses are suppressed", "entries", len(c.Allowlist))
	}
	for _, field := range c.EmptyRestrictions() {
		s.log.Warn("empty list allows everything: add an entry, or remove the field", "field", field)
	}
}

func (s *Service) allowlistAllows(ch notifier.Channel, a notifier.Address) bool {
	return s.allowlist.Load().Allows(ch, a)
}
