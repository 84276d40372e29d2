package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
)

// EndWaits makes the deliveries that are still in the given waits due, and returns their IDs.
func (l *Ledger) EndWaits(ctx context.Context, waits []action.Wait) ([]notifier.DeliveryID, error) {
	// IS NOT DISTINCT FROM keeps the planner from choosing the index of due times.
	const end = `UPDATE later SET reason = 'due', due = $1 WHERE nid = $2 AND ordinal = $3 AND reason = $4 AND due IS NOT DISTINCT FROM $5`
	var ended []notifier.DeliveryID
	err := l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		ended = nil
		var batch pgx.Batch
		for _, wait := range waits {
			update := batch.Queue(end, now, [16]byte(wait.ID.Notification), wait.ID.Ordinal, wait.Reason, wait.Due)
			update.Exec(func(tag pgconn.CommandTag) error {
				if tag.RowsAffected() > 0 {
					ended = append(ended, wait.ID)
				}
				return nil
			})
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
	if err != nil {
		return nil, fmt.Errorf("end waits: %w", err)
	}
	return ended, nil
}
