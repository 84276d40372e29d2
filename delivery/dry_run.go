package delivery

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// DryRun validates and renders a request like e.Accept, but stores and sends nothing. It returns
// the notification, whose ID is zero, and the content of each delivery. It applies Config.Allow,
// but does not check for replays, caps, suppressions, pauses or newer entity versions.
func DryRun(ctx context.Context, e *Engine, req notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	if err := notifier.CheckKey(req.Key); err != nil {
		return nil, nil, err
	}
	in, ignored, reserved, err := e.buildIntent(ctx, &req, nil)
	defer reserved.release()
	if err != nil {
		return nil, nil, err
	}
	n := newNotification(in, &ledger.Stored{AcceptedAt: e.ledger.Clock.Now().UTC()})
	contents := make([]notifier.Content, len(in.Deliveries))
	clear(n.Counts)
	for i := range in.Deliveries {
		d := &n.Deliveries[i]
		if !e.cfg.allows(&in.Deliveries[i]) {
			d.State, d.Reason, d.NextAttemptAt = notifier.StateSuppressed, notifier.ReasonNotAllowed, nil
		}
		n.Counts[d.State]++
		contents[i] = in.Deliveries[i].Content
	}
	n.State, n.Ignored = reach.State(n.Deliveries), ignored
	return n, contents, nil
}
