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
)

// pooler is what stands between this process and the server: PgBouncer, or one of
// its kind that a provider runs.
type pooler int

const (
	// noPooler: each connection is one to the server.
	noPooler pooler = iota
	// poolsSessions: each has one of the server's for as long as it lasts. What is
	// set at its start may be refused or dropped, so it is set afterwards.
	poolsSessions
	// poolsTransactions: each transaction gets any of the server's connections. What
	// is set on one, or prepared there, is met by others.
	poolsTransactions
)

// findPooler looks what is between us and the server. A server tells each new
// connection the number of the process that serves it: a pooler makes one up. If two
// connections at the same time have the same process, they share it.
func findPooler(ctx context.Context, address string) (pooler, error) {
	first, err := plainly(ctx, address, applicationName)
	if err != nil {
		return noPooler, err
	}
	defer first.Close(context.WithoutCancel(ctx))
	served, err := servedBy(ctx, first)
	if err != nil || served == first.PgConn().PID() {
		return noPooler, err
	}
	// One that has no connection left for us keeps the second waiting: it shares none.
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	second, err := plainly(ctx, address, applicationName)
	if err != nil {
		return poolsSessions, nil
	}
	defer second.Close(context.WithoutCancel(ctx))
	for range 5 { // others may come in between
		one, err := servedBy(ctx, first)
		other, also := servedBy(ctx, second)
		if errors.Join(err, also) != nil {
			return poolsSessions, nil
		}
		if one == other {
			return poolsTransactions, nil
		}
	}
	return poolsSessions, nil
}

func servedBy(ctx context.Context, c *pgx.Conn) (process uint32, err error) {
	if err := c.QueryRow(ctx, `SELECT pg_backend_pid()`).Scan(&process); err != nil {
		return 0, fmt.Errorf("read backend process id: %w", err)
	}
	return process, nil
}

// plainly connects without settings and prepares nothing, which works with every
// pooler. Nor does a statement leave anything open behind it in its transaction, as the
// extended protocol would: a snapshot, for which whoever makes an index waits.
func plainly(ctx context.Context, address, name string) (*pgx.Conn, error) {
	cfg, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	c := cfg.ConnConfig
	withoutSettings(c)
	c.RuntimeParams["application_name"] = name
	c.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	hurry(c)
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return nil, unreached(c, err)
	}
	// The driver requires UTF-8 clients, and the client encoding defaults to the database's.
	if status := conn.PgConn().ParameterStatus; status("client_encoding") != "UTF8" && status("server_encoding") != "UTF8" {
		return nil, errors.Join(fmt.Errorf("the ledger's database has the encoding %s, but must be UTF8: "+
			"create one with CREATE DATABASE notifier ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0", status("server_encoding")), conn.Close(ctx))
	}
	return conn, nil
}

// withoutSettings takes out what is to be set with a new connection, and returns it.
// What poolers know, or read themselves, stays.
func withoutSettings(c *pgx.ConnConfig) map[string]string {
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

// through makes a pool fit for what is between it and the server. mode says that the URL
// names how statements are run: some poolers keep prepared ones apart.
func (p pooler) through(cfg *pgxpool.Config, mode bool) {
	switch p {
	case noPooler:
	case poolsSessions:
		settings, met := withoutSettings(cfg.ConnConfig), cfg.AfterConnect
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
		withoutSettings(cfg.ConnConfig)
		if !mode {
			cfg.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		}
	}
}

// hurry bounds an attempt to connect, and asks for a server that takes writes: a
// standby takes none, and of several hosts the primary is meant.
func hurry(c *pgx.ConnConfig) {
	if c.ConnectTimeout == 0 || c.ConnectTimeout > connectTimeout {
		c.ConnectTimeout = connectTimeout
	}
	c.DialFunc = dialer.DialContext
	if c.ValidateConnect == nil {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
}

// connectTimeout bounds one attempt to connect.
const connectTimeout = 3 * time.Second

// unreached says where nobody could be connected to, and why.
func unreached(c *pgx.ConnConfig, err error) error {
	if strings.Contains(err.Error(), "read only connection") { // pgx has no type for it
		return fmt.Errorf("the ledger at %s:%d is read-only (a standby, or default_transaction_read_only is on): connect to a writable primary", c.Host, c.Port)
	}
	return fmt.Errorf("connect to the ledger at %s:%d: %w", c.Host, c.Port, err)
}
