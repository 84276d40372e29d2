package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// replayRows is the most rows that one statement returns to the state pending.
const replayRows = 5000

// Replay makes a relay forward the accepted rows since a time again, and returns their number. It is idempotent.
//
// A row can be accepted long after its creation. The table lacks that time, but notification IDs sort by it.
func Replay(ctx context.Context, source Source, since time.Time) (total int64, err error) {
	const replay = `WITH batch AS (SELECT id, state = 'accepted' AND (created_at >= $2 OR notification_id COLLATE "C" >= $3) AS wanted
			FROM notifier_outbox WHERE id > $1 ORDER BY id LIMIT $4),
		changed AS (UPDATE notifier_outbox SET state = 'pending', due_at = now(), notification_id = NULL
			WHERE id IN (SELECT id FROM batch WHERE wanted) AND state = 'accepted' RETURNING 1)
		SELECT coalesce(max(id), 0), (SELECT count(*) FROM changed) FROM batch`
	outbox, ok := source.(*postgresSource)
	if !ok {
		return 0, invalidURL("-replay needs a Postgres outbox; with a broker, move the consumer back instead")
	}
	firstID := notifier.NewID(since, 0, [8]byte{}).String()
	for after, more := int64(0), true; more; more = after > 0 {
		var changed int64
		err := outbox.inTransaction(ctx, func(tx pgx.Tx) error {
			return tx.QueryRow(ctx, replay, after, since, firstID, replayRows).Scan(&after, &changed)
		})
		if err != nil {
			return total, fmt.Errorf("return accepted outbox rows to pending: %w", err)
		}
		total += changed
	}
	return total, nil
}
