package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// RevokeSession records that a dashboard session has ended, at least until keepUntil,
// and deletes outdated records. It is idempotent.
func (l *Ledger) RevokeSession(ctx context.Context, digest [32]byte, keepUntil time.Time) error {
	const (
		prune  = `DELETE FROM revoked_session WHERE keep_until < $1`
		insert = `INSERT INTO revoked_session (digest, keep_until) VALUES ($1, $2) ON CONFLICT DO NOTHING`
	)
	return l.write(ctx, "revoke session", func(tx pgx.Tx, now time.Time) error {
		if _, err := tx.Exec(ctx, prune, now); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, insert, digest[:], keepUntil)
		return err
	})
}

// SessionRevoked reports whether a dashboard session has been revoked.
func (l *Ledger) SessionRevoked(ctx context.Context, digest [32]byte) (revoked bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM revoked_session WHERE digest = $1)`
	if err := l.hot.QueryRow(ctx, find, digest[:]).Scan(&revoked); err != nil {
		return false, fmt.Errorf("look up session: %w", err)
	}
	return revoked, nil
}
