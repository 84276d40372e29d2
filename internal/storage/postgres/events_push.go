package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/feed"
)

const (
	pushLeaseSQL = `lease_until = ` + sqlNow + ` + $4::bigint * interval '1 millisecond'`
	pushHeldSQL  = ` WHERE tenant = $2 AND lease_token = $3`
)

// pushLeasedSQL returns feed.LeasedSQL for a statement with feed.LeaseHorizon, in milliseconds, in the given parameter.
func pushLeasedSQL(parameter string) string {
	return feed.LeasedSQL(sqlNow, sqlNow+` + `+parameter+`::bigint * interval '1 millisecond'`)
}

// LeasePush leases a tenant's next event webhook. It returns nil if none is due.
func (l *Ledger) LeasePush(ctx context.Context, tenant string, limit int, lease time.Duration) (*feed.Push, error) {
	take := `UPDATE event_feed f SET lease_token = $3, ` + pushLeaseSQL + `,
			push_end = CASE WHEN push_end > pushed THEN push_end ELSE least(head, pushed + $5) END
		WHERE tenant = $2 AND head > pushed AND NOT ` + pushLeasedSQL("$6") + `
		RETURNING pushed, coalesce((SELECT tag FROM event WHERE tenant = f.tenant AND seq = f.pushed), trimmed_tag), push_end - pushed, failures`
	p := &feed.Push{Tenant: tenant, Token: rand.Int64()}
	row := l.hot.QueryRow(ctx, take, l.clockArgument(), tenant, p.Token, lease.Milliseconds(), limit, feed.LeaseHorizon.Milliseconds())
	err := row.Scan(&p.After.Sequence, &p.After.Tag, &p.Count, &p.Failures)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("lease event webhook: %w", err)
	}
	l.commits.Add(1)
	return p, nil
}

// RenewPush extends the lease on an event webhook.
func (l *Ledger) RenewPush(ctx context.Context, p *feed.Push, lease time.Duration) error {
	const renew = `UPDATE event_feed SET ` + pushLeaseSQL + pushHeldSQL
	return l.updateFeedRow(ctx, "renew event webhook lease", renew, p.Tenant, p.Token, lease.Milliseconds())
}

// FailPush records that an event webhook failed, and schedules its retry.
func (l *Ledger) FailPush(ctx context.Context, p *feed.Push, failure string, retryAfter time.Duration) error {
	const fail = `UPDATE event_feed SET lease_token = NULL, failures = failures + 1, last_error = $5, ` + pushLeaseSQL + pushHeldSQL
	return l.updateFeedRow(ctx, "record event webhook failure", fail, p.Tenant, p.Token, retryAfter.Milliseconds(), sanitizeText(failure))
}

// AckPush records that an event webhook was received.
func (l *Ledger) AckPush(ctx context.Context, p *feed.Push) error {
	const ack = `UPDATE event_feed SET lease_token = NULL, failures = 0, last_error = '', pushed = greatest(pushed, push_end), lease_until = ` + sqlNow + pushHeldSQL
	return l.updateFeedRow(ctx, "acknowledge event webhook", ack, p.Tenant, p.Token)
}
