package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/transfer"
)

// History summarizes all stored notifications. It is meant for the server.
func (l *Ledger) History(ctx context.Context) ([]transfer.Use, error) {
	rows, _ := l.reads.Query(ctx, `SELECT n.tenant, p.type, bool_or(t.body LIKE '%"unsubscribe":%'), max(n.accepted_at)
		FROM notification n JOIN policy p ON p.id = n.policy JOIN delivery d USING (nid) JOIN terms t ON t.id = d.terms GROUP BY 1, 2`)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[transfer.Use])
}
