package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// evidenceConnections is the number of connections that AddEvidence may take from sending. Only one of them ever
// waits for a locked notification, so the other is available to unrelated calls.
const evidenceConnections = 2

// evidenceLinger is how long AddEvidence waits for more calls under load. It is long enough to collect bounces, which
// arrive one suppression at a time.
const evidenceLinger = 5 * time.Millisecond

// These statements insert one day's evidence in the order of their arguments, and return the keys of the new and the
// skipped rows. The provider's text is not stored for an erased notification. The lock serializes the insert with a
// concurrent erasure. Readers sort evidence by its time, so each row reads the clock.
const (
	// insertEvidenceSQL waits for locked notifications.
	insertEvidenceSQL = `WITH r AS (SELECT s.*, n.erased, false AS skipped
		FROM ` + evidenceArgumentsSQL + ` LEFT JOIN LATERAL (` + lockForEvidenceSQL + `) n ON true), ` + storeEvidenceSQL
	// insertUnlockedEvidenceSQL skips the evidence of notifications that exist, but are locked.
	insertUnlockedEvidenceSQL = `WITH r AS (SELECT s.*, n.erased,
			n.erased IS NULL AND (SELECT nid FROM notification WHERE nid = s.nid AND nid BETWEEN $day) IS NOT NULL AS skipped
		FROM ` + evidenceArgumentsSQL + ` LEFT JOIN LATERAL (` + lockForEvidenceSQL + ` SKIP LOCKED) n ON true), ` + storeEvidenceSQL

	evidenceArgumentsSQL = `unnest($2::uuid[], $3::int[], $4::bigint[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::text[], $11::timestamptz[],
		$12::text[])
		AS s(nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, cause)`
	lockForEvidenceSQL = `SELECT recipient = '' AS erased FROM notification WHERE nid = s.nid AND nid BETWEEN $day FOR SHARE`
	storeEvidenceSQL   = `added AS (
			INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, cause, at)
			SELECT nid, ordinal, fence, owner, kind, outcome, reason,
				CASE WHEN erased THEN '' ELSE provider_status END,
				CASE WHEN erased AND provider_id LIKE '%://%' THEN '' ELSE provider_id END,
				started_at, cause, coalesce($1::timestamptz, clock_timestamp())
			FROM r WHERE NOT skipped
			ON CONFLICT DO NOTHING
			RETURNING nid, ordinal, fence, owner, kind)
		SELECT nid, ordinal, fence, owner, kind, false FROM added
		UNION ALL SELECT nid, ordinal, fence, owner, kind, true FROM r WHERE skipped`
)

// evidenceResult is the result of inserting one row. Neither field is set for a duplicate.
type evidenceResult struct{ added, skipped bool }

// evidenceKey is the primary key of the table evidence.
type evidenceKey struct {
	ledger.LeaseID
	owner, kind string
}

type evidenceRow struct {
	evidenceKey
	attempt ledger.Attempt
	cause   notifier.SuppressionCause
}

func newEvidenceRow(owner ledger.Owner, e *ledger.Evidence) evidenceRow {
	return evidenceRow{evidenceKey{e.LeaseID, sanitizeText(string(owner)), string(e.Kind)}, e.Attempt, e.Cause}
}

// AddEvidenceMany stores evidence about attempts whose outcome is already recorded. It is
// idempotent. It retries until ctx ends, because retention or a bulk action can lock a notification for longer than
// the lock timeout, and a provider may never repeat its report.
func (l *Ledger) AddEvidenceMany(ctx context.Context, owner ledger.Owner, evidence []ledger.Evidence) error {
	if len(evidence) == 0 {
		return nil
	}
	rows := make([]evidenceRow, len(evidence))
	for i := range evidence {
		rows[i] = newEvidenceRow(owner, &evidence[i])
	}
	_, err := l.insertEvidence(ctx, insertEvidenceSQL, rows)
	for failed := 1; isTransactionConflict(err) && waitBeforeRetry(ctx, failed); failed++ {
		_, err = l.insertEvidence(ctx, insertEvidenceSQL, rows)
	}
	return err
}

// AddEvidence is like AddEvidenceMany for one record, and reports whether it was new. Concurrent calls share a commit.
func (l *Ledger) AddEvidence(ctx context.Context, owner ledger.Owner, e ledger.Evidence) (added bool, err error) {
	row := newEvidenceRow(owner, &e)
	result, err := l.evidence.Do(ctx, row)
	for failed := 1; result.skipped || isTransactionConflict(err); failed++ {
		if !waitBeforeRetry(ctx, failed) {
			return false, fmt.Errorf("store evidence: wait for a lock: %w", ctx.Err())
		}
		result, err = l.retryEvidence(ctx, row)
	}
	return result.added, err
}

// retryEvidence waits for the lock on a row's notification. If another retry is already waiting, it only tries the
// lock, so that a short lock does not queue behind long ones.
func (l *Ledger) retryEvidence(ctx context.Context, row evidenceRow) (evidenceResult, error) {
	if !l.evidenceWaits.CompareAndSwap(false, true) {
		return l.evidence.Do(ctx, row)
	}
	defer l.evidenceWaits.Store(false)
	results, err := l.insertEvidenceInSlot(ctx, insertEvidenceSQL, []evidenceRow{row})
	if err != nil {
		return evidenceResult{}, err
	}
	return results[0], nil
}

// insertEvidenceGroup stores the rows of concurrent calls, which must not wait for each other's locks.
func (l *Ledger) insertEvidenceGroup(ctx context.Context, rows []evidenceRow) ([]evidenceResult, error) {
	return l.insertEvidenceInSlot(ctx, insertUnlockedEvidenceSQL, rows)
}

// insertEvidenceInSlot is insertEvidence within the limit of evidenceConnections.
func (l *Ledger) insertEvidenceInSlot(ctx context.Context, statement string, rows []evidenceRow) ([]evidenceResult, error) {
	select {
	case l.evidenceSlots <- struct{}{}:
		defer func() { <-l.evidenceSlots }()
		return l.insertEvidence(job.InBackground(ctx), statement, rows)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// insertEvidence stores rows in one round trip and one commit.
func (l *Ledger) insertEvidence(ctx context.Context, statement string, rows []evidenceRow) ([]evidenceResult, error) {
	inserted := make(map[evidenceKey]bool, len(rows))
	skipped := map[evidenceKey]bool{}
	scanKeys := func(keys pgx.Rows) error {
		var k evidenceKey
		var wasSkipped bool
		_, err := pgx.ForEachRow(keys, []any{(*[16]byte)(&k.ID.Notification), &k.ID.Ordinal, &k.Fence, &k.owner, &k.kind, &wasSkipped}, func() error {
			if wasSkipped {
				skipped[k] = true
			} else {
				inserted[k] = true
			}
			return nil
		})
		return err
	}
	statements := new(pgx.Batch)
	for _, c := range splitEvidenceByDay(rows) {
		statements.Queue(withDayBounds(statement, c.day), l.clockArgument(),
			c.nid, c.ch, c.fence, c.owner, c.kind, c.outcome, c.reason, c.status, c.providerID, c.started, c.cause).Query(scanKeys)
	}
	if err := l.hot.SendBatch(ctx, statements).Close(); err != nil {
		return nil, fmt.Errorf("store evidence: %w", err)
	}
	l.commits.Add(1)
	results := make([]evidenceResult, len(rows))
	for i := range rows {
		k := rows[i].evidenceKey
		results[i] = evidenceResult{added: inserted[k], skipped: skipped[k] && !inserted[k]}
		delete(inserted, k) // a later row with this key is a duplicate
	}
	return results, nil
}

// splitEvidenceByDay returns rows in ID order. Erasures and other nodes lock in that order too, which avoids deadlocks.
func splitEvidenceByDay(rows []evidenceRow) (days []evidenceColumns) {
	sorted := slices.Clone(rows)
	slices.SortStableFunc(sorted, func(a, b evidenceRow) int {
		return cmp.Or(slices.Compare(a.ID.Notification[:], b.ID.Notification[:]), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	for i := range sorted {
		day := idDay(sorted[i].ID.Notification)
		if i == 0 || days[len(days)-1].day != day {
			days = append(days, evidenceColumns{day: day})
		}
		days[len(days)-1].add(&sorted[i])
	}
	return days
}

// evidenceColumns holds the arguments of insertEvidenceSQL.
type evidenceColumns struct {
	day int64
	leaseColumns
	owner, kind, outcome, reason, status, providerID, cause []string
	started                                                 []*time.Time
}

func (c *evidenceColumns) add(r *evidenceRow) {
	c.leaseColumns.add(0, r.LeaseID) // evidence has no lane
	c.owner = append(c.owner, r.owner)
	c.kind = append(c.kind, r.kind)
	c.outcome = append(c.outcome, r.attempt.Outcome.String())
	c.reason = append(c.reason, string(r.attempt.Reason))
	c.status = append(c.status, sanitizeText(r.attempt.ProviderStatus))
	c.providerID = append(c.providerID, sanitizeText(r.attempt.ProviderID))
	c.cause = append(c.cause, string(r.cause))
	c.started = append(c.started, zeroToNull(r.attempt.StartedAt))
}
