package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/ledger"
)

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	const where = `n.n = coalesce((SELECT ` + queueParentSQL + ` FROM queue q WHERE q.nid = ? LIMIT 1), (SELECT ` + outcomeParentSQL + ` FROM outcome o WHERE o.nid = ? LIMIT 1))
		AND n.tenant = ?`
	return l.readNotification(ctx, where, id[:], id[:], tenant)
}

// ByKey returns the newest notification with the given idempotency key, while the key
// is retained. Errors are as for Notification.
func (l *Ledger) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	return l.readNotification(ctx, "n.n = (SELECT n FROM idem WHERE tenant = ? AND key = ?)", tenant, key)
}

func (l *Ledger) readNotification(ctx context.Context, where string, args ...any) (n *notifier.Notification, err error) {
	const find = `SELECT n.n, n.nid, n.deliveries, n.tenant, n.key, n.type, n.recipient, n.ord, n.policy_version,
		n.accepted_at, n.send_at, n.expires_at, n.repeats, (SELECT a.list FROM attachment a WHERE a.nid = n.nid) FROM notification n WHERE `
	tx, err := l.reads.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	reads := &snapshot{l: l, tx: tx}
	defer func() { err = errors.Join(err, reads.close(ctx)) }()
	var (
		first, deliveries            int64
		nid, files                   []byte
		acceptedAt, sendAt, expireAt int64
	)
	err = queryEachRow(ctx, reads, find+where+" LIMIT 1", func(scan func(...any) error) error {
		n = new(notifier.Notification)
		return scan(&first, &nid, &deliveries, &n.Tenant, &n.Key, &n.Type, &n.Recipient, &n.Order,
			&n.PolicyVersion, &acceptedAt, &sendAt, &expireAt, &n.Repeats, &files)
	}, args...)
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	if n == nil {
		return nil, ledger.NoSuch("notification")
	}
	n.Attachments = attachment.List(files)
	n.ID, n.AcceptedAt, n.SendAt, n.ExpiresAt = idFromBytes(nid), fromMicros(acceptedAt), fromMicros(sendAt), fromMicros(expireAt)
	t := timeline{tx: reads, now: toMicros(l.now()), id: n.ID}
	if err = t.read(ctx, first, deliveries); err == nil {
		err = t.records.Show(n)
	}
	if err != nil {
		return nil, fmt.Errorf("read notification %v: %w", n.ID, err)
	}
	return n, nil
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

// snapshot is like preparedReads, but within a transaction. It prepares new statements only in close, because
// transactions that wait for a second connection could exhaust the pool and deadlock.
type snapshot struct {
	l          *Ledger
	tx         *sql.Tx
	unprepared []string
}

func (s *snapshot) QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	if stmt, ok := s.l.statements.Load(text); ok {
		return s.tx.StmtContext(ctx, stmt.(*sql.Stmt)).QueryContext(ctx, args...)
	}
	s.unprepared = append(s.unprepared, text)
	return s.tx.QueryContext(ctx, text, args...)
}

func (s *snapshot) close(ctx context.Context) error {
	err := s.tx.Rollback()
	for _, text := range s.unprepared {
		_, _ = s.l.prepareRead(ctx, text) // if this fails, the next snapshot tries again
	}
	return err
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
