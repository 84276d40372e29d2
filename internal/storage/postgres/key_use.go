package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// RecordKeyUse records that the API keys with the given digests were used at a time, unless a later use is stored.
func (l *Ledger) RecordKeyUse(ctx context.Context, digests []string, at time.Time) error {
	const record = `INSERT INTO key_use AS k (digest, used_at) SELECT d, $2 FROM unnest($1::text[]) d ORDER BY d
		ON CONFLICT (digest) DO UPDATE SET used_at = excluded.used_at WHERE k.used_at < excluded.used_at`
	if _, err := l.reads.Exec(ctx, record, digests, at); err != nil {
		return fmt.Errorf("record the use of API keys: %w", err)
	}
	return nil
}

// KeyUses returns the last use of each API key, by its digest.
func (l *Ledger) KeyUses(ctx context.Context) (map[string]time.Time, error) {
	uses := map[string]time.Time{}
	var digest string
	var at time.Time
	rows, _ := l.reads.Query(ctx, `SELECT digest, used_at FROM key_use`) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&digest, &at}, func() error {
		uses[digest] = at.UTC()
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the use of API keys: %w", err)
	}
	return uses, nil
}
