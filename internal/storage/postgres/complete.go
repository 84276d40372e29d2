package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// completeSQL deletes queue rows and inserts outcomes in one statement, so a crash cannot separate the
// two. completeSuppressSQL also inserts suppressions.
const (
	completeSQL         = completeDeleteSQL + completeInsertSQL
	completeSuppressSQL = completeDeleteSQL + completeSuppressionsSQL + completeInsertSQL
)

const completeDeleteSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	s AS MATERIALIZED (SELECT unnest($2::smallint[]) AS lane, unnest($3::uuid[]) AS nid, unnest($4::int[]) AS ordinal, unnest($5::bigint[]) AS fence,
		unnest($7::text[]) AS state, unnest($8::text[]) AS reason, unnest($9::bool[]) AS called, unnest($10::text[]) AS outcome,
		unnest($11::text[]) AS attempt_reason, unnest($12::text[]) AS provider_status, unnest($13::text[]) AS provider_id,
		unnest($14::timestamptz[]) AS started_at, unnest($15::bool[]) AS arrived, unnest($16::text[]) AS cause),
	d AS (DELETE FROM queue WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM s CROSS JOIN LATERAL (SELECT q2.ctid FROM queue q2
			WHERE q2.lane = s.lane AND q2.nid = s.nid AND q2.ordinal = s.ordinal AND q2.fence = s.fence AND q2.owner = $6 AND q2.status IN (1, 2) FOR UPDATE) x))
		RETURNING *)`

const completeInsertSQL = `
	INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, finished_at, called, outcome,
		cause, attempt_reason, provider_status, provider_id, started_at, unit, spent_at)
	SELECT d.nid, d.ordinal, d.lane, d.send_order, s.state, s.reason, d.fence, d.permit_fence, d.owner, 'complete', d.tries, d.maybe, t.now, s.called, s.outcome,
		s.cause, s.attempt_reason, s.provider_status, s.provider_id, s.started_at, d.maybe + s.arrived::int,
		CASE WHEN d.capped AND s.arrived THEN coalesce(s.started_at, d.leased_at) END
	FROM d JOIN s USING (nid, ordinal, fence) CROSS JOIN t
	RETURNING nid, ordinal, fence`

// Complete removes deliveries from the queue and records their final outcomes. A
// retry returns VerdictAlready.
//
// A claim-first call made without a permit is still recorded, with no permit_fence,
// and Check reports it.
func (l *Ledger) Complete(ctx context.Context, owner ledger.Owner, done []ledger.Completion) ([]ledger.WriteResult, error) {
	if err := ledger.CheckCompletions(done); err != nil {
		return nil, err
	}
	leases := make([]ledger.LeaseID, len(done))
	byLease := make(map[ledger.LeaseID]*ledger.Completion, len(done))
	for i := range done {
		leases[i] = done[i].LeaseID
		byLease[leases[i]] = &done[i]
	}
	if len(done) == 0 {
		return nil, nil
	}
	written, err := l.updateLeases(ctx, leases, func(c *leaseColumns) (pgx.Rows, error) {
		var e completionColumns
		var p suppressionColumnArrays
		var places []int32
		plain, suppressing := completeSQL, completeSuppressSQL
		for i := range c.nid {
			id := notifier.DeliveryID{Notification: c.nid[i], Ordinal: uint16(c.ch[i])}
			end := byLease[ledger.LeaseID{ID: id, Fence: c.fence[i]}]
			e.add(end)
			if end.WakeRoute {
				plain = completeDeleteSQL + completeWakeSQL + completeInsertSQL
				suppressing = completeDeleteSQL + completeWakeSQL + completeSuppressionsSQL + completeInsertSQL
			}
			if end.Suppress != nil {
				places = append(places, int32(i+1))
				p.add(l.suppressionID(), end.Suppress)
			}
		}
		args := []any{l.clockArgument(), c.lane, c.nid, c.ch, c.fence, owner,
			e.state, e.reason, e.called, e.outcome, e.attemptReason, e.status, e.ref, e.started, e.arrived, e.cause}
		if len(places) == 0 {
			return l.hot.Query(ctx, plain, args...)
		}
		return l.hot.Query(ctx, suppressing, p.args(append(args, places)...)...)
	})
	if err != nil {
		return nil, fmt.Errorf("complete: %w", err)
	}
	l.commits.Add(1)
	return l.completionVerdicts(ctx, owner, done, written)
}

// completionVerdicts returns a verdict for each completion. One that was not written is a retry, or its lease was lost.
// If the caller does still hold the lease, the row changed during the statement, for example by a cancellation, and an
// error is returned so that the caller retries.
func (l *Ledger) completionVerdicts(ctx context.Context, owner ledger.Owner, done []ledger.Completion, written []bool) ([]ledger.WriteResult, error) {
	out := make([]ledger.WriteResult, len(done))
	seen := make(map[ledger.LeaseID]bool, len(done))
	for i := range done {
		c := &done[i]
		if written[i] {
			l.lanes.remove(c.ID)
			out[i] = ledger.WriteResult{Verdict: ledger.VerdictDone, State: c.State, Reason: c.Reason}
			if seen[c.LeaseID] {
				out[i].Verdict = ledger.VerdictAlready
			}
			seen[c.LeaseID] = true
			continue
		}
		var err error
		if out[i], err = l.findEarlierOutcome(ctx, l.hot, owner, c.LeaseID, ledger.ClosedComplete); err != nil {
			return nil, fmt.Errorf("complete %v: %w", c.ID, err)
		}
		if out[i].Verdict != ledger.VerdictFenced {
			continue
		}
		mine, err := l.holdsLease(ctx, owner, c.LeaseID)
		if err != nil {
			return nil, fmt.Errorf("complete %v: %w", c.ID, err)
		}
		if mine {
			return nil, fmt.Errorf("complete %v: the row changed concurrently", c.ID)
		}
	}
	return out, nil
}

const holdsLeaseSQL = `SELECT EXISTS (SELECT 1 FROM delivery d` + joinQueueSQL + `
	WHERE d.nid = $1 AND d.nid BETWEEN $day AND d.ordinal = $2 AND q.fence = $3 AND q.owner = $4 AND q.status IN (1, 2))`

func (l *Ledger) holdsLease(ctx context.Context, owner ledger.Owner, h ledger.LeaseID) (mine bool, err error) {
	err = l.hot.QueryRow(ctx, withDayBounds(holdsLeaseSQL, idDay(h.ID.Notification)), [16]byte(h.ID.Notification), h.ID.Ordinal, h.Fence, owner).Scan(&mine)
	return mine, err
}

// findEarlierOutcome returns VerdictAlready if an outcome with this owner, fence and kind of write exists,
// and otherwise VerdictFenced.
func (l *Ledger) findEarlierOutcome(ctx context.Context, db querier, owner ledger.Owner, h ledger.LeaseID, closed string) (ledger.WriteResult, error) {
	const find = `SELECT state, reason FROM outcome WHERE nid = $1 AND nid BETWEEN $day AND ordinal = $2 AND fence = $3 AND owner = $4 AND closed = $5`
	s := ledger.WriteResult{Verdict: ledger.VerdictAlready}
	switch err := db.QueryRow(ctx, withDayBounds(find, idDay(h.ID.Notification)), [16]byte(h.ID.Notification), h.ID.Ordinal, h.Fence, owner, closed).Scan(&s.State, &s.Reason); {
	case errors.Is(err, pgx.ErrNoRows):
		return ledger.WriteResult{Verdict: ledger.VerdictFenced}, nil
	case err != nil:
		return s, fmt.Errorf("read the outcome: %w", err)
	}
	return s, nil
}

type completionColumns struct {
	state, reason, cause, outcome, attemptReason, status, ref []string
	called, arrived                                           []bool
	started                                                   []*time.Time
}

func (e *completionColumns) add(c *ledger.Completion) {
	a, outcome, arrived := ledger.CallOf(c)
	e.state, e.reason = append(e.state, string(c.State)), append(e.reason, string(c.Reason))
	e.outcome, e.attemptReason = append(e.outcome, outcome), append(e.attemptReason, string(a.Reason))
	e.status, e.ref = append(e.status, sanitizeText(a.ProviderStatus)), append(e.ref, sanitizeText(a.ProviderID))
	e.called, e.arrived = append(e.called, c.Called), append(e.arrived, arrived)
	e.cause = append(e.cause, string(c.Cause))
	e.started = append(e.started, zeroToNull(a.StartedAt))
}

// sanitizeText replaces NUL bytes and invalid UTF-8, which Postgres rejects in text columns. A provider's
// response must not prevent recording an outcome, or the message would be sent again.
func sanitizeText(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
}
