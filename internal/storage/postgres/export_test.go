package postgres

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// OpenWithPoolsOf is like Open, but uses the connections of owner, and none of its other state. Close only owner.
func OpenWithPoolsOf(ctx context.Context, owner *Ledger, options ...Option) (*Ledger, error) {
	l := newLedger(options)
	l.pooler = owner.pooler
	l.hot = reusePool(owner.hot)
	l.reads = reusePool(owner.reads)
	return l, l.initialize(ctx)
}

// reusePool wraps the connections of p again. It empties a pool that a concurrent test has filled, because a machine with
// many cores would otherwise exceed the server's connection limit.
func reusePool(p *pool) *pool {
	const maxReused = 3
	if p.conns.Stat().TotalConns() > maxReused {
		p.conns.Reset()
	}
	return wrapPool(p.conns, p.pooler)
}

// TokenCheckSQL selects the token that a transaction writes with the random bits $1, and whether a row with that token and
// xmin counts as loaded from a dump.
func TokenCheckSQL(transaction int64, xmin uint32) string {
	token := strings.NewReplacer("$5", "$1", "pg_current_xact_id()", fmt.Sprintf("'%d'::xid8", transaction)).Replace(newTokenSQL)
	return fmt.Sprintf(`SELECT m.recent[1], %s FROM (SELECT ARRAY[%s] AS recent, '%d'::xid AS xmin) m`, isLoadedSQL, token, xmin)
}

// AgeFloors makes the ledger's last poll from the beginning seem older by d.
func AgeFloors(l *Ledger, d time.Duration) {
	aged := *l.currentFloors()
	aged.fullAt = aged.fullAt.Add(-d)
	l.floors.Store(&aged)
}

// CountFailover makes the ledger behave as if a connection had found a new server.
func CountFailover(l *Ledger) { l.failover.changes.Add(1) }

// OldestNode is the schema version of the oldest release that can run on this release's schema.
const OldestNode = oldestNode

// MigrateTo applies the first n migrations to an empty database.
func MigrateTo(ctx context.Context, c *pgx.Conn, n int) error {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	if _, err := c.Exec(ctx, versionTable); err != nil {
		return err
	}
	for i, name := range names[:n] {
		if err := applyMigration(ctx, c, i+1, name, func(string) {}); err != nil {
			return err
		}
	}
	return nil
}
