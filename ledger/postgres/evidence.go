package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// evidenceConnections is the number of connections that AddEvidence may take from sending. The second one serves other
// calls while the first waits for a lock.
const evidenceConnections = 2

// evidenceLinger is how long AddEvidence waits for more calls under load. It is long enough to collect bounces, which
// arrive one suppression at a time.
const evidenceLinger = 5 * time.Millisecond

// insertEvidenceSQL inserts one day's evidence in the order of its arguments, and returns the keys of the new rows. The
// provider's text is not stored for an erased notification. The lock serializes the insert with a concurrent erasure.
// Readers sort evidence by its time, so each row reads the clock.
const insertEvidenceSQL = `INSERT INTO evidence (nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at)
	SELECT s.nid, s.ch, s.fence, s.owner, s.kind, s.outcome, s.reason,
		CASE WHEN n.erased THEN '' ELSE s.provider_status END,
		CASE WHEN n.erased AND s.provider_id LIKE '%://%' THEN '' ELSE s.provider_id END,
		s.started_at, coalesce($1::timestamptz, clock_timestamp())
	FROM unnest($2::uuid[], $3::int[], $4::bigint[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::text[], $11::timestamptz[])
		AS s(nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at)
	LEFT JOIN LATERAL (SELECT recipient = '' AS erased FROM notification WHERE nid = s.nid AND nid BETWEEN $day FOR SHARE) n ON true
	ON CONFLICT DO NOTHING
	RETURNING nid, ch, fence, owner, kind`

// evidenceKey is the primary key of the table evidence.
type evidenceKey struct {
	notifier.Hold
	owner, kind string
}

type evidenceRow struct {
	evidenceKey
	attempt notifier.Attempt
}

func newEvidenceRow(owner notifier.Owner, e *notifier.Evidence) evidenceRow {
	return evidenceRow{evidenceKey{e.Hold, sanitizeText(string(owner)), string(e.Kind)}, e.Attempt}
}

// Witness stores evidence about attempts whose outcome is already recorded. It is
// idempotent.
func (l *Ledger) Witness(ctx context.Context, owner notifier.Owner, evidence []notifier.Evidence) error {
	if len(evidence) == 0 {
		return nil
	}
	rows := make([]evidenceRow, len(evidence))
	for i := range evidence {
		rows[i] = newEvidenceRow(owner, &evidence[i])
	}
	_, err := l.insertEvidence(ctx, rows)
	for failed := 1; awaitEvidenceRetry(ctx, err, failed); failed++ {
		_, err = l.insertEvidence(ctx, rows)
	}
	return err
}

// AddEvidence is like Witness for one record, and reports whether it was new. Concurrent calls share a commit. It is
// meant for the delivery engine.
func (l *Ledger) AddEvidence(ctx context.Context, owner notifier.Owner, e notifier.Evidence) (added bool, err error) {
	row := newEvidenceRow(owner, &e)
	added, err = l.evidence.Do(ctx, row)
	for failed := 1; awaitEvidenceRetry(ctx, err, failed); failed++ {
		added, err = l.evidence.DoAlone(ctx, row) // in a group, other receipts would wait for the lock too
	}
	return added, err
}

// awaitEvidenceRetry reports whether to retry a failed insert, and waits first if so. Retention or a bulk action can
// lock a notification for longer than the lock timeout, and a provider may never repeat its report.
func awaitEvidenceRetry(ctx context.Context, err error, failed int) bool {
	return isTransactionConflict(err) && waitBeforeRetry(ctx, failed)
}

// insertEvidenceGroup is insertEvidence within the limit of evidenceConnections.
func (l *Ledger) insertEvidenceGroup(ctx context.Context, rows []evidenceRow) (added []bool, err error) {
	select {
	case l.evidenceSlots <- struct{}{}:
		defer func() { <-l.evidenceSlots }()
		return l.insertEvidence(ctx, rows)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// insertEvidence stores rows in one round trip and one commit, and reports which of them were new.
func (l *Ledger) insertEvidence(ctx context.Context, rows []evidenceRow) (added []bool, err error) {
	inserted := make(map[evidenceKey]bool, len(rows))
	scanKeys := func(keys pgx.Rows) error {
		var k evidenceKey
		_, err := pgx.ForEachRow(keys, []any{(*[16]byte)(&k.ID.Notification), &k.ID.Ordinal, &k.Fence, &k.owner, &k.kind}, func() error {
			inserted[k] = true
			return nil
		})
		return err
	}
	statements := new(pgx.Batch)
	for _, c := range splitEvidenceByDay(rows) {
		statements.Queue(withDayBounds(insertEvidenceSQL, c.day), l.clockArgument(),
			c.nid, c.ch, c.fence, c.owner, c.kind, c.outcome, c.reason, c.status, c.providerID, c.started).Query(scanKeys)
	}
	if err := l.hot.SendBatch(ctx, statements).Close(); err != nil {
		return nil, fmt.Errorf("store evidence: %w", err)
	}
	l.commits.Add(1)
	added = make([]bool, len(rows))
	for i := range rows {
		added[i] = inserted[rows[i].evidenceKey]
		delete(inserted, rows[i].evidenceKey) // a later row with this key is a duplicate
	}
	return added, nil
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
	holdColumns
	owner, kind, outcome, reason, status, providerID []string
	started                                          []*time.Time
}

func (c *evidenceColumns) add(r *evidenceRow) {
	c.holdColumns.add(0, r.Hold) // evidence has no lane
	c.owner = append(c.owner, r.owner)
	c.kind = append(c.kind, r.kind)
	c.outcome = append(c.outcome, r.attempt.Outcome.String())
	c.reason = append(c.reason, string(r.attempt.Reason))
	c.status = append(c.status, sanitizeText(r.attempt.ProviderStatus))
	c.providerID = append(c.providerID, sanitizeText(r.attempt.ProviderID))
	c.started = append(c.started, zeroToNull(r.attempt.StartedAt))
}
