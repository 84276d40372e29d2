package service

import (
	"context"
	"errors"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/allowlist"
	"github.com/notifier/notifier/internal/engine/store"
)

// checkAllowlist returns an error if the ledger may have nodes that would ignore the list.
func (s *Service) checkAllowlist(ctx context.Context, list allowlist.List) error {
	if len(list) == 0 {
		return nil
	}
	if finished, err := store.Query(ctx, s.stores.ledger.UpgradeFinished); err != nil || finished {
		return err
	}
	return errors.New(`the "only" allowlist requires a finished upgrade, because older nodes would ignore it: stop or upgrade them, then run "notifier migrate -finish"`)
}

func (s *Service) setAllowlist(list allowlist.List) {
	switch previous := s.allowlist.Swap(&list); {
	case len(list) > 0:
		s.log.Info("allowlist active: other addresses are suppressed", "entries", len(list))
	case previous != nil && len(*previous) > 0:
		s.log.Warn("allowlist removed: all addresses are allowed")
	}
}

func (s *Service) allows(ch notifier.Channel, a notifier.Address) bool {
	return s.allowlist.Load().Allows(ch, a)
}
