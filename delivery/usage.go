package delivery

import (
	"context"

	"github.com/notifier/notifier/internal/storage/usage"
)

// Usage returns one part of a report of the attempts that providers may bill.
func (e *Engine) Usage(ctx context.Context, q usage.Query) (usage.Report, error) {
	return e.admin.Usage(ctx, q)
}
