package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// probeSQL inserts the same rows as an accept, except for the queue row, so a full disk or read-only
// server fails both.
const probeSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	s AS MATERIALIZED (SELECT now, (lpad(to_hex((extract(epoch FROM now) * 1000)::bigint), 12, '0') || $2::text)::uuid AS nid FROM t),
	i AS (INSERT INTO idem (tenant, key, nid, keep_until) SELECT '', $2, nid, now FROM s),
	n AS (INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
		SELECT nid, now, 0, 1, '', $2, '', '', '' FROM s)
	INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, effect_key) SELECT nid, now, 0, 0, 0, '', '', '' FROM s`

// Probe checks that the server accepts and acknowledges writes. It inserts a
// notification, undoes the insert and commits, which still waits for the WAL and any
// synchronous standby. Commits does not count it. If the server has become read-only
// and the URL leads to a writable one, the ledger moves there.
func (l *Ledger) Probe(ctx context.Context) error {
	_, tails := l.ids.nextSuffixes(1)
	err := l.withPartitions(ctx, func() error { return l.writeProbe(ctx, tails[0]) })
	if sqlState(err) == readOnly {
		err = errors.Join(err, l.leaveReadOnlyServer(ctx))
	}
	if err != nil {
		return fmt.Errorf("check that the ledger is writable: %w", err)
	}
	// Other copies of the ledger take changing marks as a sign that this one is running, even while it is idle.
	l.lastMark.set(mark{}, 0)
	return nil
}

var errProbeRolledBack = errors.New("probe rolled back")

func (l *Ledger) writeProbe(ctx context.Context, tail string) error {
	return pgx.BeginFunc(ctx, l.hot, func(tx pgx.Tx) error {
		// Roll back only a savepoint, because a full rollback would not wait for the WAL or a standby.
		err := pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, probeSQL, l.clockArgument(), tail); err != nil {
				return err
			}
			return errProbeRolledBack
		})
		if errors.Is(err, errProbeRolledBack) {
			return nil
		}
		return err
	})
}
