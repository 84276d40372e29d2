package postgres

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// releaseVersions handles intents that reuse their entity's current version under a new idempotency key. If the
// notification with that version had no effect, the version is released, so that the accept statement assigns it to the
// intent.
func (l *Ledger) releaseVersions(ctx context.Context, intents []ledger.Intent, x *extension) error {
	const equal = `SELECT DISTINCT e.nid FROM unnest($1::bytea[], $2::bigint[], $3::text[], $4::text[]) AS s(digest, version, tenant, key)
		CROSS JOIN LATERAL (SELECT nid FROM entity f WHERE f.digest = s.digest AND f.version = s.version OFFSET 0) e
		LEFT JOIN LATERAL (SELECT nid FROM idem f WHERE f.tenant = s.tenant AND f.key = s.key OFFSET 0) i ON true WHERE i.nid IS NULL`
	if x == nil || len(x.entityIntent) == 0 {
		return nil
	}
	var tenants, keys []string
	for _, i := range x.entityIntent {
		tenants, keys = append(tenants, intents[i].Tenant), append(keys, intents[i].Key)
	}
	rows, _ := l.hot.Query(ctx, equal, x.entityDigest, x.entityVersion, tenants, keys) // CollectRows returns the error
	holders, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	for i := 0; i < len(holders) && err == nil; i++ {
		err = l.releaseVersion(ctx, holders[i])
	}
	if err != nil {
		return fmt.Errorf("compare entity versions: %w", err)
	}
	return nil
}

// releaseVersion decrements the entity's version and detaches it from the notification holder, if holder had no effect.
// Later redrives of holder are stale, and locking holder prevents a concurrent one.
func (l *Ledger) releaseVersion(ctx context.Context, holder [16]byte) error {
	const release = `UPDATE entity SET version = version - 1, nid = $2,
		replaced = substr(int8send(version) || uuid_send(nid) || replaced, 1, $3::int) WHERE nid = $1`
	nids := [][16]byte{holder}
	return l.inTransactionWithRetry(ctx, func(tx pgx.Tx, _ time.Time) error {
		if err := lockNotifications(ctx, tx, "", nids); err != nil {
			return err
		}
		all, err := l.loadNotifications(ctx, tx, "", nids, nil)
		if n := all.byID[holder]; err != nil || n == nil || !n.Correctable() {
			return err
		}
		var unused [16]byte
		rand.Read(unused[:])
		_, err = tx.Exec(ctx, release, holder, unused, ledger.MaxReplacedBytes)
		return err
	})
}
