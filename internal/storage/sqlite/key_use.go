package sqlite

import (
	"context"
	"fmt"
	"time"
)

// RecordKeyUse records that the API keys with the given digests were used at a time, unless a later use is stored.
func (l *Ledger) RecordKeyUse(ctx context.Context, digests []string, at time.Time) error {
	const record = `INSERT INTO key_use (digest, used_at) VALUES (?, ?)
		ON CONFLICT (digest) DO UPDATE SET used_at = excluded.used_at WHERE used_at < excluded.used_at`
	return l.write(ctx, "record the use of API keys", func(w *writer) error {
		for _, digest := range digests {
			if _, err := w.exec(record, digest, toMicros(at)); err != nil {
				return err
			}
		}
		return nil
	})
}

// KeyUses returns the last use of each API key, by its digest.
func (l *Ledger) KeyUses(ctx context.Context) (map[string]time.Time, error) {
	uses := map[string]time.Time{}
	err := queryEachRow(ctx, l.reads, `SELECT digest, used_at FROM key_use`, func(scan func(...any) error) error {
		var digest string
		var at int64
		err := scan(&digest, &at)
		uses[digest] = fromMicros(at)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the use of API keys: %w", err)
	}
	return uses, nil
}
