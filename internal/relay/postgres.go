package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// postgresSource reads the notifier_outbox table. It selects rows by state, because a
// cursor over IDs would skip transactions that commit out of order.
type postgresSource struct{ pool *pgxpool.Pool }

func openPostgres(ctx context.Context, u *serverurl.URL) (Source, error) {
	cfg, err := pgxpool.ParseConfig(u.String())
	if err != nil {
		// The outer error quotes the URL.
		return nil, invalidURL("%v", cmp.Or(errors.Unwrap(err), errors.New("invalid Postgres connection parameters")))
	}
	// Unnamed statements work through PgBouncer's transaction pooling.
	cfg.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	params := cfg.ConnConfig.RuntimeParams
	params["application_name"], params["client_encoding"], params["DateStyle"] = cmp.Or(params["application_name"], clientName), "UTF8", "ISO"
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("open outbox: %w", err)
	}
	// Check the columns and permissions without touching a row.
	if _, err = pool.Exec(ctx, lockDueSQL, 0, 0); err == nil {
		_, err = pool.Exec(ctx, markSQL, nil, nil, nil, nil, nil)
	}
	if err != nil {
		pool.Close()
		const undefinedTable = "42P01"
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == undefinedTable {
			return nil, errors.New(`table notifier_outbox does not exist: create it with the SQL from "notifier relay -schema"`)
		}
		return nil, fmt.Errorf("open outbox: %w", err)
	}
	return &postgresSource{pool}, nil
}

// The timeout releases the row locks of a relay that freezes or loses its network.
const beginSQL = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '60s'`

func (s *postgresSource) process(ctx context.Context, forward forwardFunc) error {
	idle := false
	err := pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: beginSQL}, func(tx pgx.Tx) error {
		ids, records, err := lockDue(ctx, tx)
		if idle = len(ids) == 0; err != nil || idle {
			return err
		}
		verdicts := forward(records)
		// Crash here: the rows stay pending, and the next attempt is a replay.
		return mark(ctx, tx, ids, verdicts)
	})
	if err != nil {
		return fmt.Errorf("process outbox rows: %w", err)
	}
	if idle {
		sleep(ctx, idleWait)
	}
	return nil
}

// An oversized message is read only far enough to reject it.
const lockDueSQL = `
SELECT id, left(message::text, $2), created_at FROM notifier_outbox
WHERE state = 'pending' AND due_at <= now()
ORDER BY due_at LIMIT $1 FOR UPDATE SKIP LOCKED`

func lockDue(ctx context.Context, tx pgx.Tx) (ids []int64, records []record, err error) {
	rows, _ := tx.Query(ctx, lockDueSQL, batchSize, maxRecordBytes+1) // CollectRows returns the error
	records, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (r record, err error) {
		var id int64
		err = row.Scan(&id, &r.body, &r.created)
		ids, r.origin = append(ids, id), "notifier_outbox/"+strconv.FormatInt(id, 10)
		return r, err
	})
	return ids, records, err
}

const markSQL = `
UPDATE notifier_outbox o
SET state = v.state, error = nullif(v.reason, ''),
    notification_id = coalesce(nullif(v.notification, ''), o.notification_id),
    due_at = clock_timestamp() + make_interval(secs => v.delay)
FROM unnest($1::bigint[], $2::text[], $3::text[], $4::text[], $5::float8[]) AS v (id, state, notification, reason, delay)
WHERE o.id = v.id`

func mark(ctx context.Context, tx pgx.Tx, ids []int64, verdicts []verdict) error {
	n := len(verdicts)
	states, notifications, reasons, delays := make([]string, n), make([]string, n), make([]string, n), make([]float64, n)
	for i, v := range verdicts {
		states[i], notifications[i], reasons[i], delays[i] = string(v.state), v.id, v.reason, v.delay.Seconds()
	}
	_, err := tx.Exec(ctx, markSQL, ids, states, notifications, reasons, delays)
	return err
}

func (s *postgresSource) lag(ctx context.Context) (n int64, err error) {
	err = s.pool.QueryRow(ctx, `SELECT count(*) FROM notifier_outbox WHERE state = 'pending'`).Scan(&n)
	return n, err
}

func (s *postgresSource) Close() { s.pool.Close() }
