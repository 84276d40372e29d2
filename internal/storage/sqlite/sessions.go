package sqlite

import (
	"context"
	"fmt"
	"time"
)

// RevokeSession records that a dashboard session has ended, at least until keepUntil,
// and deletes outdated records. It is idempotent.
func (l *Ledger) RevokeSession(ctx context.Context, digest [32]byte, keepUntil time.Time) error {
	const (
		prune  = `DELETE FROM revoked_session WHERE keep_until < ?`
		insert = `INSERT INTO revoked_session (digest, keep_until) VALUES (?, ?) ON CONFLICT DO NOTHING`
	)
	return l.write(ctx, "revoke session", func(w *writer) error {
		if _, err := w.exec(prune, toMicros(w.now)); err != nil {
			return err
		}
		_, err := w.exec(insert, digest[:], toMicros(keepUntil))
		return err
	})
}

// SessionRevoked reports whether a dashboard session has been revoked.
func (l *Ledger) SessionRevoked(ctx context.Context, digest [32]byte) (revoked bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM revoked_session WHERE digest = ?)`
	if err := l.urgentReads.QueryRowContext(ctx, find, digest[:]).Scan(&revoked); err != nil {
		return false, fmt.Errorf("look up session: %w", err)
	}
	return revoked, nil
}
