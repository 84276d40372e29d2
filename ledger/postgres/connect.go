package postgres

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/text/serverurl"
)

const (
	hotConnections  = 8
	readConnections = 4
)

// hotSettings are those of the connections of the transitions.
var hotSettings = map[string]string{
	// Statistics that were taken while the queue was empty talk the planner
	// into reading all of it, once per row: minutes instead of microseconds.
	// Every statement here has an index to go by, so the other ways are closed.
	"enable_seqscan":    "off",
	"enable_bitmapscan": "off",
	"enable_mergejoin":  "off",
	// One plan for good: planning these statements costs more than running
	// them, and a plan that changes under load is the fault one cannot test for.
	"plan_cache_mode": "force_generic_plan",
	"jit":             "off",
	// An accept that hangs holds its id back; the sweeper of what turns up
	// behind the watermark relies on this bound (see lateCommit).
	"statement_timeout": "5s",
	"lock_timeout":      "1s",
	// A client that died in a transaction keeps dead rows alive for everybody.
	"idle_in_transaction_session_timeout": "5s",
	"synchronous_commit":                  "on",
	"application_name":                    applicationName,
	"timezone":                            "UTC",
}

// readSettings are those of the connections that people's questions use.
var readSettings = map[string]string{
	// A count of a long queue takes one processor for a while, and not all of them
	// from the deliveries that are under way.
	"max_parallel_workers_per_gather":     "0",
	"jit":                                 "off",
	"statement_timeout":                   "5s",
	"idle_in_transaction_session_timeout": "5s",
	"application_name":                    applicationName + " read",
	"timezone":                            "UTC",
}

// connect opens a pool. A setting that the URL names itself wins, but for
// synchronous_commit: the promise rests on it.
func connect(ctx context.Context, address string, by pooler, settings map[string]string, connections int32,
	met func(context.Context, *pgx.Conn) error) (*pgxpool.Pool, error) {
	cfg, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	for name, value := range settings {
		if _, named := cfg.ConnConfig.RuntimeParams[name]; !named || name == "synchronous_commit" {
			cfg.ConnConfig.RuntimeParams[name] = value
		}
	}
	named := url.Values{}
	if u, err := url.Parse(serverurl.Encoded(address)); err == nil {
		named = u.Query()
	}
	if !named.Has("pool_max_conns") {
		cfg.MaxConns = connections
	}
	hurry(cfg.ConnConfig)
	cfg.MinIdleConns = 1
	cfg.AfterConnect = met
	cfg.HealthCheckPeriod = 5 * time.Second
	by.through(cfg, named.Has("default_query_exec_mode"))
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	if err := pool.Ping(ctx); err != nil {
		pool.Close()
		return nil, unreached(cfg.ConnConfig, err)
	}
	return pool, nil
}

// unhurried runs something in a transaction whose statements may take as long as they
// do. Set for the connection, that could stay with it, or be met by others.
func (l *Ledger) unhurried(ctx context.Context, do func(pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, l.reads, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SET LOCAL statement_timeout = 0`); err != nil {
			return err
		}
		return do(tx)
	})
}

// parseURL parses a ledger URL, including the pool_ parameters.
func parseURL(address string) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(serverurl.Encoded(address))
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", redacted(err))
	}
	return cfg, nil
}

// redacted keeps a connection string, and so a password, out of an error.
func redacted(err error) error {
	if parse := (*pgconn.ParseConfigError)(nil); errors.As(err, &parse) {
		// The port of a URL that names none.
		if port := os.Getenv("PGPORT"); !serverurl.PortExists(port) && !strings.Contains(port, ",") {
			return fmt.Errorf("the environment variable PGPORT is %q; it must be between 1 and 65535", port)
		}
		return errors.New("the URL cannot be parsed: expected postgres://user:password@host:port/database")
	}
	return err
}

// CheckURL validates a connection URL without connecting.
func CheckURL(url string) error {
	if _, err := pgxpool.ParseConfig(serverurl.Encoded(url)); err != nil {
		return redacted(err)
	}
	return nil
}
