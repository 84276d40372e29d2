package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// CreateFanout stores a fan-out that closes after window, unless its ID exists.
func (l *Ledger) CreateFanout(ctx context.Context, f *fanout.Fanout, window time.Duration) error {
	const insert = `INSERT INTO fanout (tenant, id, key, type, fingerprint, created_at, closes_at)
		VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING`
	return l.write(ctx, "create fan-out", func(w *writer) error {
		_, err := w.exec(insert, f.Tenant, f.ID, f.Key, f.Type, f.Fingerprint, toMicros(w.now), toMicros(w.now.Add(window)))
		return err
	})
}

// CancelFanout sets Leased.Cancelled on all later leases of a fan-out's members. The
// first cancellation is final.
func (l *Ledger) CancelFanout(ctx context.Context, tenant, id string, by notifier.Cancellation) error {
	const cancel = `UPDATE fanout SET cancelled_at = ?, cancel_reason = ?, cancelled_by = ?, cancelled_why = ?
		WHERE tenant = ? AND id = ? AND cancelled_at = 0`
	return l.write(ctx, "cancel fan-out", func(w *writer) error {
		if n, err := w.exec(cancel, toMicros(w.now), string(by.Reason), by.By, by.Why, tenant, id); n == 0 {
			return err
		}
		return w.addChange(&journal.Change{Fanout: &journal.FanoutRef{Tenant: tenant, ID: id, Reason: by.Reason}})
	})
}

func (w *writer) markCancelled(leased []ledger.Leased) error {
	const find = `SELECT coalesce((SELECT cancel_reason FROM fanout WHERE tenant = ? AND id = ?), '')`
	return fanout.MarkCancelled(leased, func(tenants, ids []string) (reasons []notifier.Reason, err error) {
		for i := 0; i < len(ids) && err == nil; i++ {
			err = w.forEachRow(find, func(r row) error { reasons = append(reasons, notifier.Reason(r.str(0))); return nil }, tenants[i], ids[i])
		}
		return reasons, err
	})
}

// Fanout returns a tenant's fan-out, or nil if it does not exist.
func (l *Ledger) Fanout(ctx context.Context, tenant, id string) (*fanout.Fanout, error) {
	found, err := readFanouts(ctx, l.urgentReads, `tenant = ? AND id = ?`, tenant, id)
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

// RecentFanouts returns up to limit fan-outs of a tenant, newest first.
func (l *Ledger) RecentFanouts(ctx context.Context, tenant string, limit int) ([]fanout.Fanout, error) {
	return readFanouts(ctx, l.reads, `tenant = ? ORDER BY created_at DESC LIMIT ?`, tenant, limit)
}

func readFanouts(ctx context.Context, db querier, where string, args ...any) (found []fanout.Fanout, err error) {
	const find = `SELECT tenant, id, key, type, fingerprint, created_at, closes_at, cancelled_at, cancelled_by, cancelled_why FROM fanout WHERE `
	return queryAll(ctx, db, "read fan-outs", find+where, func(f *fanout.Fanout, scan func(...any) error) error {
		var created, closes, cancelled int64
		err := scan(&f.Tenant, &f.ID, &f.Key, &f.Type, &f.Fingerprint, &created, &closes, &cancelled, &f.CancelledBy, &f.CancelledWhy)
		f.CreatedAt, f.ClosesAt, f.CancelledAt = fromMicros(created), fromMicros(closes), fromMicros(cancelled)
		return err
	}, args...)
}

// FirstMemberKey returns the lowest idempotency key of a fan-out's members, or "" if it has none.
func (l *Ledger) FirstMemberKey(ctx context.Context, tenant, id string) (key string, err error) {
	const find = `SELECT coalesce((SELECT key FROM idem WHERE tenant = ? AND key > ? AND key < ? ORDER BY key LIMIT 1), '')`
	low, high := fanout.KeyRange(id)
	if err := l.reads.QueryRowContext(ctx, find, tenant, low, high).Scan(&key); err != nil {
		return "", fmt.Errorf("find a fan-out member: %w", err)
	}
	return key, nil
}
