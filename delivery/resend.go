package delivery

import (
	"context"
	"errors"
	"log/slog"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/stats"
)

// Resend stores a copy of an email or SMS as a new notification. Like Accept, it is idempotent per key. A dry run returns
// the zero Accepted if the resend is allowed.
func (e *Engine) Resend(ctx context.Context, r request.Resend) (notifier.Accepted, error) {
	original, err := e.admin.LoadOriginal(ctx, r)
	if err != nil {
		return notifier.Accepted{}, err
	}
	req := original.Request()
	if r.DryRun {
		_, _, reserved, err := e.buildIntent(ctx, &req, original)
		reserved.release()
		return notifier.Accepted{}, err
	}
	accepted, err := e.accept(ctx, &req, original)
	if reused, ok := errors.AsType[*notifier.Error](err); ok && reused.Code == notifier.CodeKeyReused {
		reused.Details["differs"] = []string{"address"}
	}
	if err != nil {
		return accepted, err
	}
	if accepted.Fresh != nil {
		accepted.Fresh.ResendOf = original.ID
		accepted.Fresh.Deliveries[0].Resends = []notifier.ResendView{{At: accepted.Fresh.AcceptedAt, ResendOf: original.ID, By: r.By, Why: r.Why}}
	}
	// A replay is logged too, because the node may have crashed between the first call's commit and its record.
	stats.Action{Name: "resend", Tenant: r.Tenant, Target: original.ID.String(), By: r.By, Why: r.Why}.Log(e.log,
		slog.String("as", accepted.ID.String()), slog.Bool("address_given", r.Address != ""), slog.Bool("replayed", accepted.Replayed))
	return accepted, nil
}
