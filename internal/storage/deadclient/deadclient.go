// Package deadclient makes Postgres close the connection of a client that has vanished. By default, such a connection
// keeps its slot and its locks for over two hours.
//
// The settings are optional, so errors are ignored. They are not startup parameters, which a pooler can reject, and which
// would override the operator's values. Nothing is set through a pooler, where it could reach other clients.
package deadclient

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// These are rows of a VALUES list.
const (
	keepalives  = `('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '5')`
	userTimeout = `('tcp_user_timeout', '60s')`
)

// FreeSlot makes Postgres close c about 75 seconds after its host vanishes, if c is idle. A slow or stopped process
// keeps its connection. Nodes do not call it behind a pooler, which needs its own keepalives.
func FreeSlot(ctx context.Context, c *pgx.Conn) { setDefaults(ctx, c, keepalives) }

// FreeLocks makes Postgres close c a minute after its host vanishes, even in the middle of a result. It also disconnects
// a live process that stops reading a large result for that long, so nodes must use FreeSlot.
func FreeLocks(ctx context.Context, c *pgx.Conn) { setDefaults(ctx, c, keepalives+", "+userTimeout) }

// setDefaults applies the settings that the operator has not set.
func setDefaults(ctx context.Context, c *pgx.Conn, values string) {
	if !isDirect(ctx, c) {
		return
	}
	_, _ = c.Exec(ctx, `SELECT set_config(name, wanted, false) FROM (VALUES `+values+`) v (name, wanted)
		JOIN pg_settings USING (name) WHERE source = 'default'`)
}

// isDirect reports whether c is known not to use a pooler, which reports a fake process ID at startup.
func isDirect(ctx context.Context, c *pgx.Conn) bool {
	var backend uint32
	err := c.QueryRow(ctx, `SELECT pg_backend_pid()`, pgx.QueryExecModeExec).Scan(&backend)
	return err == nil && backend == c.PgConn().PID()
}
