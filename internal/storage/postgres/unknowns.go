package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// manyUnknowns is the number of unresolved unknown outcomes from which their counts are reused for maxBacklogAge. They
// accumulate over months, and each one costs two index lookups.
const manyUnknowns = 1000

// unresolvedSQL is true if outcome o is unknown and still needs an operator's attention. Without OFFSET 0, the
// planner reads every receipt.
const unresolvedSQL = `o.state = 'unknown' AND NOT EXISTS (SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND ` + ledger.HandledSQL + ` OFFSET 0)`

// unknownsCache holds the last count of unknown outcomes, if it was large.
type unknownsCache[Row any] struct {
	mu    sync.Mutex
	rows  []Row
	until time.Time
}

// load returns the cached rows, or else those of query. countOf returns the number of outcomes in a row.
func (c *unknownsCache[Row]) load(ctx context.Context, db *pool, query string, countOf func(Row) int) ([]Row, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.until) {
		return slices.Clone(c.rows), nil
	}
	result, _ := db.Query(ctx, query) // AppendRows returns the error
	rows, err := pgx.AppendRows([]Row(nil), result, pgx.RowToStructByPos[Row])
	if err != nil {
		return nil, err
	}
	total := 0
	for _, row := range rows {
		total += countOf(row)
	}
	if total >= manyUnknowns {
		c.rows, c.until = slices.Clone(rows), time.Now().Add(maxBacklogAge)
	}
	return rows, nil
}

// Unknowns counts unresolved unknown outcomes by type. Large counts can be up to a minute old.
func (l *Ledger) Unknowns(ctx context.Context) ([]ledger.Unknowns, error) {
	const byType = `SELECT p.type, count(*), min(o.finished_at)
		FROM outcome o CROSS JOIN LATERAL (SELECT policy FROM notification WHERE nid = o.nid OFFSET 0) n JOIN policy p ON p.id = n.policy
		WHERE ` + unresolvedSQL + ` GROUP BY 1 ORDER BY 1`
	all, err := l.unknownsByType.load(ctx, l.urgentReads, byType, func(u ledger.Unknowns) int { return u.Count })
	if err != nil {
		return nil, fmt.Errorf("count the unknown outcomes: %w", err)
	}
	for i := range all {
		all[i].Oldest = all[i].Oldest.UTC()
	}
	return all, nil
}

func (l *Ledger) countUnknownsByLane(ctx context.Context) ([]backlogRow, error) {
	// This reads every partition, and so is slow to plan. As a separate statement without parameters, it is planned once
	// per connection.
	const byLane = `SELECT o.lane, 'unknown', o.reason, count(*), NULL::timestamptz, false FROM outcome o WHERE ` + unresolvedSQL + ` GROUP BY 1, 3`
	return l.unknownsByLane.load(ctx, l.urgentReads, byLane, func(r backlogRow) int { return r.Count })
}
