package postgres

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/storage/pgarray"
	"github.com/notifier/notifier/internal/storage/postgresurl"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// applicationName identifies the connections of nodes.
const applicationName = "notifier"

const (
	hotConnections  = 8
	readConnections = 4
	// These apply behind a session pooler, which by default has only 15 or 20 connections for all nodes.
	sessionHotConnections  = 3
	sessionReadConnections = 2
	sessionIdleTime        = time.Minute
)

// hotSettings configures the connections for state transitions.
var hotSettings = map[string]string{
	// With statistics from an empty queue, the planner would scan the whole queue once per row, which
	// takes minutes. Every statement has a suitable index, so the alternatives are disabled.
	"enable_seqscan":    "off",
	"enable_bitmapscan": "off",
	"enable_mergejoin":  "off",
	// Planning these statements costs more than running them, and a plan that changes under load cannot be tested.
	"plan_cache_mode": "force_generic_plan",
	"jit":             "off",
	// This timeout limits how late an accept can commit after generating its ID. Watermarks depend on
	// that; see lateCommit.
	"statement_timeout": "5s",
	"lock_timeout":      "1s",
	// An abandoned transaction would keep vacuum from removing dead rows.
	"idle_in_transaction_session_timeout": "5s",
	"synchronous_commit":                  "on",
	"application_name":                    applicationName,
	"timezone":                            "UTC",
}

// readSettings configures the connections for API and dashboard queries.
var readSettings = map[string]string{
	// Counting a long queue must not take every CPU away from sending.
	"max_parallel_workers_per_gather":     "0",
	"jit":                                 "off",
	"statement_timeout":                   "5s",
	"idle_in_transaction_session_timeout": "5s",
	"application_name":                    applicationName + " read",
	"timezone":                            "UTC",
}

// openPool opens a pool that follows changes of the ledger's server and login.
func (l *Ledger) openPool(ctx context.Context, address string, settings map[string]string, connections int32) (*pool, error) {
	p, err := newPool(ctx, address, l.pooler, settings, connections, connectHooks{before: l.applyLogin, after: l.resetCachesIfServerChanged})
	if err != nil {
		return nil, err
	}
	l.failover.addPool(p)
	return p, nil
}

// connectHooks run before and after a pool opens a connection. Both are optional.
type connectHooks struct {
	before func(context.Context, *pgx.ConnConfig) error
	after  func(context.Context, *pgx.Conn) error
}

// newPool opens a pool. Parameters in the URL override settings, except synchronous_commit and the isolation
// level, which the delivery guarantees require.
func newPool(ctx context.Context, address string, by pooler, settings map[string]string, connections int32, hooks connectHooks) (*pool, error) {
	cfg, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	for name, value := range settings {
		if _, named := cfg.ConnConfig.RuntimeParams[name]; !named || name == "synchronous_commit" {
			cfg.ConnConfig.RuntimeParams[name] = value
		}
	}
	cfg.ConnConfig.RuntimeParams["default_transaction_isolation"] = string(readCommitted.IsoLevel)
	named := url.Values{}
	if u, err := serverurl.ParseStore(address); err == nil {
		named = u.Query
	}
	if !named.Has("pool_max_conns") {
		cfg.MaxConns = connections
	}
	configureDial(cfg.ConnConfig)
	if by != poolsSessions {
		cfg.MinIdleConns = 1
	} else if !named.Has("pool_max_conn_idle_time") {
		cfg.MaxConnIdleTime = sessionIdleTime
	}
	cfg.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		if err := checkMayDial(ctx); err != nil || hooks.before == nil {
			return err
		}
		return hooks.before(ctx, c)
	}
	cfg.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
		pgarray.Register(c.TypeMap())
		if hooks.after == nil {
			return nil
		}
		return hooks.after(ctx, c)
	}
	cfg.HealthCheckPeriod = 5 * time.Second
	by.configurePool(cfg, named.Has("default_query_exec_mode"))
	conns, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	p := wrapPool(conns, by)
	if err := p.Ping(ctx); err != nil {
		conns.Close()
		return nil, connectError(cfg.ConnConfig, err)
	}
	return p, nil
}

// withoutTimeout runs do in a transaction without a statement timeout. A session-level setting could leak
// to other users of the connection. Waits for locks are still limited, so that a locked table does not use up the pool.
func (l *Ledger) withoutTimeout(ctx context.Context, do func(pgx.Tx) error) error {
	leave, err := l.unlimitedReads.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return pgx.BeginFunc(ctx, l.urgentReads, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('statement_timeout', '0', true), set_config('lock_timeout', '5s', true)`); err != nil {
			return err
		}
		return do(tx)
	})
}

// parseURL parses a ledger URL, including the pool_ parameters.
func parseURL(address string) (*pgxpool.Config, error) {
	cfg, err := postgresurl.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	return cfg, nil
}

// CheckURL validates a connection URL without connecting.
func CheckURL(url string) error {
	_, err := postgresurl.Parse(url)
	return err
}
