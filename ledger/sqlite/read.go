package sqlite

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	const where = `n.n = coalesce((SELECT ` + queueParentSQL + ` FROM queue q WHERE q.nid = ? LIMIT 1), (SELECT ` + outcomeParentSQL + ` FROM outcome o WHERE o.nid = ? LIMIT 1))
		AND n.tenant = ?`
	n, _, err := l.readTimeline(ctx, notificationSQL+where, id[:], id[:], tenant)
	return n, err
}

// ByKey returns the newest notification with the given idempotency key, while the key
// is retained. Errors are as for Notification.
func (l *Ledger) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	const where = `n.n = (SELECT n FROM idem WHERE tenant = ? AND key = ?)`
	n, _, err := l.readTimeline(ctx, notificationSQL+where, tenant, key)
	return n, err
}

// readTimeline reads the notification that query finds. query must start with notificationSQL.
func (l *Ledger) readTimeline(ctx context.Context, query string, args ...any) (*notifier.Notification, ledger.Records, error) {
	t := timeline{now: toMicros(l.now())}
	err := l.inSnapshot(ctx, func(c *conn) error {
		t.conn = c
		return t.read(query, args)
	})
	if err != nil {
		return nil, nil, fmt.Errorf("read a notification: %w", err)
	}
	if t.notification == nil {
		return nil, nil, ledger.NoSuch("notification")
	}
	if err := t.records.Show(t.notification); err != nil {
		return nil, nil, fmt.Errorf("read notification %v: %w", t.id, err)
	}
	return t.notification, t.records, nil
}

type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// preparedReads is a querier for the queries that a node polls, which cost more to prepare than to run. It keeps each
// statement until the ledger is closed, so the text must be a constant. Write "LIMIT ? + 0", because SQLite prepares a
// statement again whenever a bare LIMIT parameter is bound.
type preparedReads struct{ l *Ledger }

func (p preparedReads) QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	stmt, err := p.l.prepareRead(ctx, text)
	if err != nil {
		return nil, err
	}
	return stmt.QueryContext(ctx, args...)
}

func (l *Ledger) prepareRead(ctx context.Context, text string) (*sql.Stmt, error) {
	stmt, ok := l.statements.Load(text)
	if !ok {
		fresh, err := l.reads.PrepareContext(ctx, text)
		if err != nil {
			return nil, err
		}
		stmt, _ = l.statements.LoadOrStore(text, fresh) // Close also releases a statement that lost this race
	}
	return stmt.(*sql.Stmt), nil
}

// queryAll runs a query and returns one value per row, which decode fills. It prefixes an error with name.
func queryAll[T any](ctx context.Context, q querier, name, text string, decode func(v *T, scan func(...any) error) error, args ...any) (all []T, err error) {
	err = queryEachRow(ctx, q, text, func(scan func(...any) error) error {
		all = append(all, *new(T))
		return decode(&all[len(all)-1], scan)
	}, args...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return all, nil
}

// queryEachRow runs a query and calls each with a scan function for every row.
func queryEachRow(ctx context.Context, q querier, text string, each func(scan func(...any) error) error, args ...any) error {
	rows, err := q.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := each(rows.Scan); err != nil {
			return err
		}
	}
	return rows.Err()
}
