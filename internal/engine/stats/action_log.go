package stats

import (
	"context"
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/providertext"
)

// Action is a change that an operator, or anyone else, made to deliveries, pauses or suppressions.
type Action struct {
	// Name is the command that performs the action, such as "cancel".
	Name string
	// Tenant is empty if the action applies to all tenants.
	Tenant string
	// Target is the ID of the changed object. It must not be an address or a recipient ID.
	Target string
	By     string
	// Why is free text, so Log removes anything that looks like an address.
	Why string
}

// Log writes the action's audit record, whatever the log's level. All records start with the same fields, which
// details follow.
func (a Action) Log(log *slog.Logger, details ...slog.Attr) {
	record := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	record.AddAttrs(slog.String("action", a.Name), slog.String("tenant", a.Tenant), slog.String("target", a.Target),
		slog.String("by", a.By), slog.String("why", providertext.ForLog(a.Why, notifier.Address{})))
	record.AddAttrs(details...)
	// The logger checks the level, and the handler does not. The server's log buffer reports failed writes.
	_ = log.Handler().Handle(context.Background(), record)
}
