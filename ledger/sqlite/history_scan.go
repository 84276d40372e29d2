package sqlite

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/storage/transfer"
)

// History summarizes all stored notifications. It is meant for the server.
func (l *Ledger) History(ctx context.Context) (uses []transfer.Use, err error) {
	const summarize = `SELECT n.tenant, n.type, coalesce(max(t.json LIKE '%"unsubscribe":%'), 0), max(n.accepted_at)
		FROM notification n LEFT JOIN outcome o ON o.nid = n.nid LEFT JOIN delivery d ON d.d = o.d LEFT JOIN terms t ON t.id = d.terms GROUP BY 1, 2`
	err = queryEachRow(ctx, l.reads, summarize, func(scan func(...any) error) error {
		var u transfer.Use
		var newest int64
		err := scan(&u.Tenant, &u.Type, &u.Linked, &newest)
		u.Newest = time.UnixMicro(newest)
		uses = append(uses, u)
		return err
	})
	return uses, err
}
