package delivery

import (
	"context"

	"github.com/notifier/notifier"
)

// CheckResume returns a state_conflict error if id is an active ledger_rewound pause, and another copy of e's ledger is
// running with the same Redis. That check can take three seconds. Engine.Resume does not make it. It is meant for the server.
func CheckResume(ctx context.Context, e *Engine, id string) error {
	if e.cfg.Store == nil || e.ledger.Shared == nil {
		return nil
	}
	if paused, err := e.pauses.IsActiveRewind(ctx, id); err != nil || !paused {
		return err
	}
	running, err := e.monitor.IsCopyRunning(ctx)
	if err != nil || !running {
		return err
	}
	return &notifier.Error{Code: notifier.CodeStateConflict, Field: "force", Message: "another copy of this ledger is running with the same Redis, " +
		"and each would skip the messages that the other sends: give the staging copy its own Redis, or stop the old database or its nodes; " +
		"force the resume only if this ledger is production"}
}
