package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

// HasFutureIDs reports whether the newest notification ID is ahead of the ledger's clock.
func (k *searchReader) HasFutureIDs(ctx context.Context) (bool, error) {
	_, ahead, err := k.l.findFutureID(ctx, k.tx, k.now)
	return ahead, err
}

// auditIDs returns a weakness while the newest notification ID is ahead of the ledger's clock.
func (l *Ledger) auditIDs(ctx context.Context) ([]Weakness, error) {
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, err
	}
	newest, ahead, err := l.findFutureID(ctx, l.hot, now)
	if err != nil || !ahead {
		return nil, err
	}
	return []Weakness{{"clock", skew.DescribeFutureID(newest.Time())}}, nil
}

// findFutureID returns the newest notification ID, and whether it is ahead of the ledger's clock. recent is a recent
// reading of that clock, which lets the query skip older partitions.
func (l *Ledger) findFutureID(ctx context.Context, db querier, recent time.Time) (newest notifier.ID, ahead bool, err error) {
	// The clock is read after the snapshot is taken, so a delayed query cannot mistake a new ID for a future one.
	const find = `SELECT nid, coalesce($1::timestamptz, clock_timestamp()) FROM notification WHERE nid >= $2 ORDER BY nid DESC LIMIT 1`
	var now time.Time
	from := [16]byte(ledger.Lowest(recent.UnixMilli()))
	switch err := db.QueryRow(ctx, find, l.clockArgument(), from).Scan((*[16]byte)(&newest), &now); {
	case errors.Is(err, pgx.ErrNoRows):
		return newest, false, nil
	case err != nil:
		return newest, false, fmt.Errorf("find the newest notification ID: %w", err)
	}
	return newest, skew.IsAhead(newest.Time(), now), nil
}
