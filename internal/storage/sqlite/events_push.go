package sqlite

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/storage/feed"
)

// LeasePush leases a tenant's next event webhook. It returns nil if none is due.
func (l *Ledger) LeasePush(ctx context.Context, tenant string, limit int, lease time.Duration) (p *feed.Push, err error) {
	var (
		take = `UPDATE event_feed SET lease_token = ?, lease_until = ?, push_end = CASE WHEN push_end > pushed THEN push_end ELSE min(head, pushed + ?) END
			WHERE tenant = ? AND head > pushed AND NOT ` + feed.LeasedSQL("?", "?")
		read = `SELECT pushed, coalesce((SELECT tag FROM event WHERE tenant = f.tenant AND seq = f.pushed), trimmed_tag), push_end - pushed, failures
			FROM event_feed f WHERE tenant = ?`
	)
	token := rand.Int64()
	return writeValue(ctx, l, "lease event webhook", func(w *writer) (p *feed.Push, err error) {
		horizon := w.now.Add(feed.LeaseHorizon)
		n, err := w.exec(take, token, toMicros(w.now.Add(lease)), int64(limit), tenant, toMicros(w.now), toMicros(horizon))
		if err != nil || n == 0 {
			return nil, err
		}
		err = w.forEachRow(read, func(r row) error {
			p = &feed.Push{Tenant: tenant, Token: token, After: feed.Position{Sequence: r.int(0), Tag: r.int(1)}, Count: int(r.int(2)), Failures: int(r.int(3))}
			return nil
		}, tenant)
		return p, err
	})
}

// RenewPush extends the lease on an event webhook.
func (l *Ledger) RenewPush(ctx context.Context, p *feed.Push, lease time.Duration) error {
	return l.updateWebhookLease(ctx, p, lease, ``)
}

// FailPush records that an event webhook failed, and schedules its retry.
func (l *Ledger) FailPush(ctx context.Context, p *feed.Push, failure string, retryAfter time.Duration) error {
	return l.updateWebhookLease(ctx, p, retryAfter, `lease_token = NULL, failures = failures + 1, last_error = ?,`, failure)
}

// AckPush records that an event webhook was received.
func (l *Ledger) AckPush(ctx context.Context, p *feed.Push) error {
	return l.updateWebhookLease(ctx, p, 0, `lease_token = NULL, failures = 0, last_error = '', pushed = max(pushed, push_end),`)
}

// updateWebhookLease applies SQL assignments to the tenant's feed and postpones its next webhook by delay, provided that p
// still holds the lease.
func (l *Ledger) updateWebhookLease(ctx context.Context, p *feed.Push, delay time.Duration, assignments string, args ...any) error {
	return l.write(ctx, "update event webhook", func(w *writer) error {
		_, err := w.exec(`UPDATE event_feed SET `+assignments+` lease_until = ? WHERE tenant = ? AND lease_token = ?`,
			slices.Concat(args, []any{toMicros(w.now.Add(delay)), p.Tenant, p.Token})...)
		return err
	})
}
