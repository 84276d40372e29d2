package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/storage/deadclient"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// pooler is the mode of the connection pooler, such as PgBouncer, in front of the server.
type pooler int

const (
	// noPooler means that connections go directly to the server.
	noPooler pooler = iota
	// poolsSessions means that each connection keeps one server connection. The pooler may reject or
	// drop startup parameters, so they are set after connecting.
	poolsSessions
	// poolsTransactions means that each transaction may use a different server connection. Session
	// settings and prepared statements would leak to other clients.
	poolsTransactions
)

func (p pooler) String() string {
	return [...]string{noPooler: "none", poolsSessions: "session", poolsTransactions: "transaction"}[p]
}

// defaultPoolSizes returns the sizes of a node's pools, unless the URL sets pool_max_conns.
func (p pooler) defaultPoolSizes() (hot, reads int32) {
	if p == poolsSessions {
		return sessionHotConnections, sessionReadConnections
	}
	return hotConnections, readConnections
}

// detectPooler detects a connection pooler. At startup, a server reports its backend's process ID,
// whereas a pooler reports a fake one. If one connection uses two backends, or two open connections use
// the same one, the pooler is in transaction mode. The process ID is part of the cancellation key, so any proxy that
// replaces that key counts as a pooler.
func detectPooler(ctx context.Context, address string) (pooler, error) {
	first, err := connectWithoutSettings(ctx, address, applicationName)
	if err != nil {
		return noPooler, err
	}
	defer first.Close(context.WithoutCancel(ctx))
	served, err := backendPID(ctx, first)
	if err != nil || served == first.PgConn().PID() {
		return noPooler, err
	}
	// A round-robin pooler assigns another backend to the very next query.
	again, err := backendPID(ctx, first)
	if err != nil {
		return noPooler, err
	}
	if again != served {
		return poolsTransactions, nil
	}
	// If the second connection blocks, the pooler is out of server connections and evidently does not share them.
	ctx, cancel := context.WithTimeout(ctx, first.Config().ConnectTimeout)
	defer cancel()
	second, err := connectWithoutSettings(ctx, address, applicationName)
	if err != nil {
		return poolsSessions, nil
	}
	defer second.Close(context.WithoutCancel(ctx))
	for range 5 { // other clients can take the backend between the two queries
		one, err := backendPID(ctx, first)
		other, also := backendPID(ctx, second)
		if errors.Join(err, also) != nil {
			return poolsSessions, nil
		}
		if one != served || one == other {
			return poolsTransactions, nil
		}
	}
	return poolsSessions, nil
}

func backendPID(ctx context.Context, c *pgx.Conn) (process uint32, err error) {
	if err := c.QueryRow(ctx, `SELECT pg_backend_pid()`).Scan(&process); err != nil {
		return 0, fmt.Errorf("read backend process id: %w", err)
	}
	return process, nil
}

// connectWithoutSettings connects without session settings or prepared statements, which works with every pooler.
// Unlike the extended protocol, the simple protocol leaves no snapshot open in a transaction, which
// would block CREATE INDEX CONCURRENTLY.
func connectWithoutSettings(ctx context.Context, address, name string) (*pgx.Conn, error) {
	cfg, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	c := cfg.ConnConfig
	extractStartupSettings(c)
	c.RuntimeParams["application_name"] = name
	c.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	configureDial(c)
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return nil, connectError(c, err)
	}
	// The driver requires UTF-8 clients, and the client encoding defaults to the database's.
	if status := conn.PgConn().ParameterStatus; status("client_encoding") != "UTF8" && status("server_encoding") != "UTF8" {
		return nil, errors.Join(fmt.Errorf("the ledger's database has the encoding %s, but must be UTF8: "+
			"create one with CREATE DATABASE notifier ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0", status("server_encoding")), conn.Close(ctx))
	}
	return conn, nil
}

// extractStartupSettings removes and returns the startup parameters, except those that poolers support.
func extractStartupSettings(c *pgx.ConnConfig) map[string]string {
	settings := c.RuntimeParams
	c.RuntimeParams = map[string]string{}
	for _, name := range []string{"application_name", "timezone", "options"} {
		if value, ok := settings[name]; ok {
			c.RuntimeParams[name] = value
			delete(settings, name)
		}
	}
	return settings
}

// configurePool adapts a pool's configuration to the pooler. mode is true if the URL sets default_query_exec_mode, for
// example for a pooler that tracks prepared statements. With PgBouncer 1.21 or later, cache_statement avoids
// replanning each statement.
func (p pooler) configurePool(cfg *pgxpool.Config, mode bool) {
	switch p {
	case noPooler:
		next := cfg.AfterConnect
		cfg.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
			deadclient.FreeSlot(ctx, c)
			if next == nil {
				return nil
			}
			return next(ctx, c)
		}
	case poolsSessions:
		settings, met := extractStartupSettings(cfg.ConnConfig), cfg.AfterConnect
		cfg.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
			for name, value := range settings {
				if _, err := c.Exec(ctx, `SELECT set_config($1, $2, false)`, pgx.QueryExecModeExec, name, value); err != nil {
					return fmt.Errorf("set %s: %w", name, err)
				}
			}
			if met == nil {
				return nil
			}
			return met(ctx, c)
		}
	case poolsTransactions:
		extractStartupSettings(cfg.ConnConfig)
		if !mode {
			cfg.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		}
	}
}

// configureDial sets the connect timeout and TCP options, and requires a writable server, which selects the
// primary among several hosts.
func configureDial(c *pgx.ConnConfig) {
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = connectTimeout
	}
	c.DialFunc = dialer.DialContext
	// Override target_session_attrs, because "primary" accepts a former primary that was made read-only.
	c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
}

// connectTimeout limits one connection attempt, unless the URL sets connect_timeout.
const connectTimeout = 3 * time.Second

// connectError adds the server's address to a connection error, and explains a read-only or full server.
func connectError(c *pgx.ConnConfig, err error) error {
	if strings.Contains(err.Error(), "read only connection") { // pgx has no type for it
		return fmt.Errorf("the ledger at %s:%d is read-only (a standby, or default_transaction_read_only is on): connect to a writable primary", c.Host, c.Port)
	}
	if isRefusedAtLimit(err) || isHeldLogin(err) {
		return fmt.Errorf("connect to the ledger at %s:%d: no connection appears to be free; by default, each node needs %d, or %d behind a session pooler: %w",
			c.Host, c.Port, hotConnections+readConnections, sessionHotConnections+sessionReadConnections, err)
	}
	return fmt.Errorf("connect to the ledger at %s:%d: %w", c.Host, c.Port, serverurl.ExplainPostgresCertificate(err))
}
