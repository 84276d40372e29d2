package service

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/notifier/notifier"
)

// pauseAfterRestore pauses claim_first deliveries if the options declare a restore, because the ledger may have no record
// that some were already sent. The pause applies on every node before the first lease, until an operator ends it. It is
// idempotent, and logs every such pause that is active.
func (s *stores) pauseAfterRestore(ctx context.Context, o Options) error {
	const risk = ": the ledger may be missing deliveries sent after the backup"
	p := notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, By: "serve -restored"}
	if o.RestoredToken != "" {
		// Pauses are never deleted, so the ID records that the token was used.
		once, digest := p, sha256.Sum256([]byte(o.RestoredToken))
		once.ID, once.Why = notifier.PauseID(notifier.ID(digest[:16])), fmt.Sprintf("started with -restored-token %.100q", o.RestoredToken)+risk
		if err := s.ledger.PauseOnce(ctx, once); err != nil {
			return fmt.Errorf("pause claim_first deliveries: %w", err)
		}
	}
	if o.Restored {
		p.Why = "started with -restored" + risk
		if _, err := s.ledger.Pause(ctx, p); err != nil {
			return fmt.Errorf("pause claim_first deliveries: %w", err)
		}
	}
	active, err := s.ledger.Pauses(ctx)
	for _, p := range active {
		if p.Cause == notifier.PauseRewound {
			o.Log.Warn("all claim_first types are paused: check which deliveries were sent after the backup, then resume", "pause", p.ID)
		}
	}
	return err
}
