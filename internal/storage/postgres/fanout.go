package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// CreateFanout stores a fan-out that closes after window, unless its ID exists.
func (l *Ledger) CreateFanout(ctx context.Context, f *fanout.Fanout, window time.Duration) error {
	const insert = `INSERT INTO fanout (tenant, id, key, type, fingerprint, created_at, closes_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING`
	return l.write(ctx, "create fan-out", func(tx pgx.Tx, now time.Time) error {
		_, err := tx.Exec(ctx, insert, f.Tenant, f.ID, f.Key, f.Type, f.Fingerprint, now, now.Add(window))
		return err
	})
}

// CancelFanout sets Leased.Cancelled on all later leases of a fan-out's members. The
// first cancellation is final.
func (l *Ledger) CancelFanout(ctx context.Context, tenant, id string, by notifier.Cancellation) error {
	const cancel = `UPDATE fanout SET cancelled_at = $3, cancel_reason = $4, cancelled_by = $5, cancelled_why = $6
		WHERE tenant = $1 AND id = $2 AND cancelled_at IS NULL`
	return l.write(ctx, "cancel fan-out", func(tx pgx.Tx, now time.Time) error {
		tag, err := tx.Exec(ctx, cancel, tenant, id, now, by.Reason, sanitizeText(by.By), sanitizeText(by.Why))
		if tag.RowsAffected() == 0 {
			return err
		}
		return addChange(ctx, tx, now, &journal.Change{Fanout: &journal.FanoutRef{Tenant: tenant, ID: id, Reason: by.Reason}})
	})
}

// markCancelled flags the leased deliveries of cancelled fan-outs. It runs after the leases were committed, so it sees
// every earlier cancellation.
func (l *Ledger) markCancelled(ctx context.Context, leased []ledger.Leased) error {
	const find = `SELECT coalesce((SELECT cancel_reason FROM fanout WHERE tenant = s.tenant AND id = s.id), '')
		FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS s(tenant, id, i) ORDER BY i`
	return fanout.MarkCancelled(leased, func(tenants, ids []string) ([]notifier.Reason, error) {
		return retryRead(func() ([]notifier.Reason, error) {
			rows, _ := l.hot.Query(ctx, find, tenants, ids) // CollectRows returns the error
			return pgx.CollectRows(rows, pgx.RowTo[notifier.Reason])
		})
	})
}

// Fanout returns a tenant's fan-out, or nil if it does not exist.
func (l *Ledger) Fanout(ctx context.Context, tenant, id string) (*fanout.Fanout, error) {
	found, err := readFanouts(ctx, l.hot, `tenant = $1 AND id = $2`, tenant, id)
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

// RecentFanouts returns up to limit fan-outs of a tenant, newest first.
func (l *Ledger) RecentFanouts(ctx context.Context, tenant string, limit int) ([]fanout.Fanout, error) {
	return readFanouts(ctx, l.reads, `tenant = $1 ORDER BY created_at DESC LIMIT $2`, tenant, limit)
}

func readFanouts(ctx context.Context, db querier, where string, args ...any) ([]fanout.Fanout, error) {
	const find = `SELECT tenant, id, key, type, fingerprint, created_at, closes_at, cancelled_at, cancelled_by, cancelled_why FROM fanout WHERE `
	rows, _ := db.Query(ctx, find+where, args...) // CollectRows returns the error
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (f fanout.Fanout, err error) {
		var created, closes, cancelled pgtype.Timestamptz
		err = row.Scan(&f.Tenant, &f.ID, &f.Key, &f.Type, &f.Fingerprint, &created, &closes, &cancelled, &f.CancelledBy, &f.CancelledWhy)
		f.CreatedAt, f.ClosesAt, f.CancelledAt = timeOrZero(created), timeOrZero(closes), timeOrZero(cancelled)
		return f, err
	})
	if err != nil {
		return nil, fmt.Errorf("read fan-outs: %w", err)
	}
	return found, nil
}

// FirstMemberKey returns the lowest idempotency key of a fan-out's members, or "" if it has none.
func (l *Ledger) FirstMemberKey(ctx context.Context, tenant, id string) (key string, err error) {
	const find = `SELECT coalesce((SELECT key FROM idem WHERE tenant = $1 AND key > $2 AND key < $3 ORDER BY tenant, key LIMIT 1), '')`
	low, high := fanout.KeyRange(id)
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		return tx.QueryRow(ctx, find, tenant, low, high).Scan(&key)
	})
	if err != nil {
		return "", fmt.Errorf("find a fan-out member: %w", err)
	}
	return key, nil
}
