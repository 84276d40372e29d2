package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Values of q.status. The API shows both leased and sending as "sending".
const (
	statusPending = 0
	statusLeased  = 1
	statusSending = 2
)

// lockedRow is a locked row of queue or later, with the columns needed to end or requeue it.
type lockedRow struct {
	ledger.Course
	id          notifier.DeliveryID
	lane        int16
	status      int16
	later       bool
	capped      bool
	fence       int64
	permitFence *int64
	owner       ledger.Owner
	ended       string
	leasedAt    *time.Time
	terms       int32
	// waitReason is as in notifier.Expiry.
	waitReason notifier.Reason
}

const (
	heldColumns  = `q.lane, q.nid, q.ordinal, q.send_order, q.status, false, q.capped, q.fence, q.permit_fence, q.owner, q.ended, q.leased_at, q.terms, q.tries, q.maybe, q.fails, q.cancel, ''`
	laterColumns = `q.lane, q.nid, q.ordinal, q.send_order, 0::smallint, true, q.capped, q.fence, NULL::bigint, q.owner, q.ended, q.leased_at, q.terms, q.tries, q.maybe, q.fails, q.cancel,
		CASE WHEN q.due >= q.expires_at THEN q.reason ELSE '' END`
)

// joinQueueSQL joins each delivery d to its row in queue. OFFSET 0 forces a lookup by the full key; a plain join
// might scan the queue for the notification ID.
const joinQueueSQL = ` CROSS JOIN LATERAL (SELECT * FROM queue q WHERE q.lane = d.lane AND q.nid = d.nid AND q.ordinal = d.ordinal OFFSET 0) q`

// scanLockedRows scans rows that select heldColumns or laterColumns, and passes a copy of every row to each. The copies
// share nothing, because the driver allocates a new value for each pointer that it scans.
func scanLockedRows(rows pgx.Rows, each func(*lockedRow)) error {
	var h lockedRow
	_, err := pgx.ForEachRow(rows, []any{&h.lane, (*[16]byte)(&h.id.Notification), &h.id.Ordinal, &h.Order, &h.status, &h.later, &h.capped, &h.fence, &h.permitFence,
		&h.owner, &h.ended, &h.leasedAt, &h.terms, &h.Tries, &h.Maybe, &h.Fails, &h.Cancel, &h.waitReason}, func() error {
		each(new(h))
		return nil
	})
	return err
}

// writeBuffer buffers one transaction's writes to rows that it has locked.
type writeBuffer struct {
	l     *Ledger
	now   time.Time
	batch pgx.Batch
	// endings are written last, in one statement.
	endings endings
}

// flush sends the buffered writes, and fails unless each affects exactly one row.
func (c *writeBuffer) flush(ctx context.Context, tx pgx.Tx) error {
	c.endings.flush(&c.batch, c.now)
	if c.batch.Len() == 0 {
		return nil
	}
	results := tx.SendBatch(ctx, &c.batch)
	for range c.batch.Len() {
		tag, err := results.Exec()
		if err == nil && tag.RowsAffected() != 1 {
			err = fmt.Errorf("the statement changed %d rows instead of 1: %w", tag.RowsAffected(), errMissing)
		}
		if err != nil {
			results.Close()
			return err
		}
	}
	return results.Close()
}

// recordAttempt records an attempt that did not finish the delivery. The counters of h already include the attempt, so
// h.Maybe identifies the attempt's frequency cap unit.
func (c *writeBuffer) recordAttempt(h *lockedRow, ended string, a ledger.Attempt, maybe bool) {
	const insert = `INSERT INTO attempt_end (nid, ordinal, fence, owner, ended, outcome, reason, maybe, provider_status, provider_id, started_at, finished_at, unit, spent_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)`
	var spentAt *time.Time
	if maybe && h.capped {
		if spentAt = h.leasedAt; !a.StartedAt.IsZero() {
			spentAt = &a.StartedAt
		}
	}
	c.batch.Queue(insert, [16]byte(h.id.Notification), h.id.Ordinal, h.fence, h.owner, ended, a.Outcome.String(), a.Reason, maybe, sanitizeText(a.ProviderStatus), sanitizeText(a.ProviderID),
		zeroToNull(a.StartedAt), c.now, h.Maybe, spentAt)
}

// requeueDelivery moves a delivery to the later table, even if it is due now: in queue, an old ID would be below
// the watermark, where leases do not look. It keeps the fence and owner, so that a retried Return is
// recognized.
func (c *writeBuffer) requeueDelivery(h *lockedRow, ended string, reason notifier.Reason, after time.Duration) {
	const wait = `WITH d AS (DELETE FROM queue WHERE lane = $1 AND nid = $2 AND ordinal = $3 RETURNING *)
			INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, leased_at, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
			SELECT lane, nid, ordinal, send_order, capped, $9, fence, owner, $4, leased_at, $5, expires_at, lease_ms, terms, $6, $7, $8, cancel FROM d`
	c.l.lanes.remove(h.id)
	c.batch.Queue(wait, h.lane, [16]byte(h.id.Notification), h.id.Ordinal, ended, c.now.Add(after), h.Tries, h.Maybe, h.Fails, reason)
}
