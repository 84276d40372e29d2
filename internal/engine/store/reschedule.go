package store

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
)

// Rescheduler is a ledger that can repeat the release of a pause's deliveries, without the risk of ending the pause.
type Rescheduler interface {
	// RescheduleResumed makes the sweep look again for the deliveries of a resumed pause. It does nothing if the pause
	// is active or missing, as it can be after a failover or restore.
	RescheduleResumed(ctx context.Context, id string) error
}

// RescheduleResumed calls the ledger's [Rescheduler]. Without one, it repeats Resume unless the pause is active.
func (l *Ledger) RescheduleResumed(ctx context.Context, id string) error {
	if l.rescheduler != nil {
		return l.rescheduler.RescheduleResumed(ctx, id)
	}
	active, err := l.Pauses(ctx)
	if err != nil || slices.ContainsFunc(active, func(p notifier.Pause) bool { return p.ID == id }) {
		return err
	}
	_, _, err = l.Resume(ctx, id, "", "")
	if ErrorCode(err) == notifier.CodeNotFound {
		return nil
	}
	return err
}
