package postgres

import (
	"context"
	"fmt"
)

// BindRegion records name as the ledger's region, unless it is empty or the ledger already
// has one. It returns the ledger's region, or "" if there is none.
func (l *Ledger) BindRegion(ctx context.Context, name string) (recorded string, err error) {
	const (
		insert = `INSERT INTO region (one, name) VALUES (true, $1) ON CONFLICT DO NOTHING`
		find   = `SELECT coalesce((SELECT name FROM region), '')`
	)
	if name != "" {
		_, err := l.hot.Exec(ctx, insert, name)
		if err != nil {
			return "", fmt.Errorf("record the ledger's region: %w", err)
		}
	}
	if err := l.hot.QueryRow(ctx, find).Scan(&recorded); err != nil {
		return "", fmt.Errorf("read the ledger's region: %w", err)
	}
	return recorded, nil
}
