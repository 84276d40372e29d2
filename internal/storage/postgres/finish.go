package postgres

import (
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// endings holds, by column, locked deliveries that end without a provider call.
type endings struct {
	lane                                []int16
	nid                                 [][16]byte
	ch, tries, maybe                    []int32
	later                               []bool
	fence                               []int64
	permitFence                         []*int64
	order, state, reason, owner, closed []string
}

// endDelivery ends a delivery without a provider call.
func (c *writeBuffer) endDelivery(h *lockedRow, closed string, state notifier.State, reason notifier.Reason) {
	c.l.lanes.remove(h.id)
	e := &c.endings
	e.lane, e.nid, e.ch, e.later = append(e.lane, h.lane), append(e.nid, h.id.Notification), append(e.ch, int32(h.id.Ordinal)), append(e.later, h.later)
	e.order, e.state, e.reason = append(e.order, string(h.Order)), append(e.state, string(state)), append(e.reason, string(reason))
	e.fence, e.permitFence, e.owner = append(e.fence, h.fence), append(e.permitFence, h.permitFence), append(e.owner, string(h.owner))
	e.closed, e.tries, e.maybe = append(e.closed, closed), append(e.tries, int32(h.Tries)), append(e.maybe, int32(h.Maybe))
}

// flush queues one statement that replaces the deliveries' queue rows with outcomes. The
// statement returns one row if it found them all. It deletes by ctid, which is stable while
// a row is locked, because a join could be planned as a scan of the whole queue.
func (e *endings) flush(batch *pgx.Batch, now time.Time) {
	const finish = `WITH s AS MATERIALIZED (SELECT * FROM unnest($1::smallint[], $2::uuid[], $3::int[], $4::boolean[], $5::text[], $6::text[], $7::text[],
				$8::bigint[], $9::bigint[], $10::text[], $11::text[], $12::int[], $13::int[])
			AS s(lane, nid, ordinal, waits, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe)),
		ready AS (DELETE FROM queue WHERE ctid = ANY (ARRAY(
			SELECT (SELECT f.ctid FROM queue f WHERE f.lane = s.lane AND f.nid = s.nid AND f.ordinal = s.ordinal) FROM s WHERE NOT s.waits)) RETURNING 1),
		waiting AS (DELETE FROM later WHERE ctid = ANY (ARRAY(
			SELECT (SELECT f.ctid FROM later f WHERE f.nid = s.nid AND f.ordinal = s.ordinal) FROM s WHERE s.waits)) RETURNING 1),
		o AS (INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, finished_at, called, outcome,
				attempt_reason, provider_status, provider_id, unit)
			SELECT nid, ordinal, lane, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, $14, false, '', '', '', '', 0 FROM s)
		SELECT 1 WHERE (SELECT count(*) FROM ready) + (SELECT count(*) FROM waiting) = cardinality($2)`
	if len(e.nid) > 0 {
		batch.Queue(finish, e.lane, e.nid, e.ch, e.later, e.order, e.state, e.reason, e.fence, e.permitFence, e.owner, e.closed, e.tries, e.maybe, now)
		*e = endings{}
	}
}
