package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
)

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	t, err := l.readTimeline(ctx, func(*conn) (notifier.ID, error) { return id, nil })
	if err != nil {
		return nil, err
	}
	return t.showTo(tenant)
}

// ByKey returns the newest notification with the given idempotency key, while the key
// is retained. Errors are as for Notification.
func (l *Ledger) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	const find = `SELECT nid FROM notification WHERE n = (SELECT n FROM idem WHERE tenant = ? AND key = ?)`
	t, err := l.readTimeline(ctx, func(c *conn) (notifier.ID, error) {
		r, err := c.queryRow(find, tenant, key)
		if r == nil {
			return notifier.ID{}, err
		}
		return idFromBytes(r.bytes(0)), err
	})
	if err != nil {
		return nil, err
	}
	return t.showTo(tenant)
}

// readTimeline reads the notification of any tenant whose ID find returns.
func (l *Ledger) readTimeline(ctx context.Context, find func(*conn) (notifier.ID, error)) (*timeline, error) {
	t := new(timeline)
	err := l.inSnapshot(ctx, func(c *conn) (err error) {
		if t.id, err = find(c); err != nil {
			return err
		}
		reader := timelineReader{conn: c, now: toMicros(l.now())}
		return reader.read([]*timeline{t})
	})
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	return t, nil
}

// Notifications is like Notification for many distinct IDs, and omits those that are not found. It counts as a search.
func (l *Ledger) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	const perSnapshot = 100 // between snapshots, other pages get their turn
	found := make(map[notifier.ID]*notifier.Notification, len(ids))
	for part := range slices.Chunk(ids, perSnapshot) {
		timelines := newTimelines(part)
		if err := l.inPageSnapshot(ctx, func(r *timelineReader) error { return r.read(timelines) }); err != nil {
			return nil, fmt.Errorf("read notifications: %w", err)
		}
		for _, t := range timelines {
			if !t.belongsTo(tenant) {
				continue
			}
			n, err := t.show()
			if err != nil {
				return nil, err
			}
			found[n.ID] = n
		}
	}
	return found, nil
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
		fresh, err := l.urgentReads.PrepareContext(ctx, text)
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
