package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// addIndexes builds, on each partition, the indexes that a migration created only on the parent table,
// newest day first. This can take minutes, but does not block reads or writes. Concurrent builds are
// not transactional, so the next call restarts an interrupted one.
func addIndexes(ctx context.Context, c *pgx.Conn) error {
	const missing = `SELECT i.relname, p.relname, pg_get_indexdef(i.oid) FROM pg_index x
		JOIN pg_class i ON i.oid = x.indexrelid JOIN pg_inherits h ON h.inhparent = x.indrelid JOIN pg_class p ON p.oid = h.inhrelid
		WHERE i.relkind = 'I' AND NOT x.indisvalid AND i.relnamespace = quote_ident(current_schema())::regnamespace AND NOT EXISTS (
			SELECT 1 FROM pg_inherits had JOIN pg_index own ON own.indexrelid = had.inhrelid WHERE had.inhparent = i.oid AND own.indrelid = p.oid)
		ORDER BY right(p.relname, 8) DESC, 1, 2`
	all, err := queryRows[struct{ Name, Table, Definition string }](ctx, c, missing)
	if err != nil {
		return fmt.Errorf("find missing indexes: %w", err)
	}
	for _, x := range all {
		_, definition, _ := strings.Cut(x.Definition, " USING ")
		table, own := pgx.Identifier{x.Table}.Sanitize(), pgx.Identifier{x.Table + "_" + x.Name}.Sanitize()
		for _, statement := range []string{
			"DROP INDEX CONCURRENTLY IF EXISTS " + own, // left by an interrupted build
			"CREATE INDEX CONCURRENTLY " + own + " ON " + table + " USING " + definition,
			"ALTER INDEX " + pgx.Identifier{x.Name}.Sanitize() + " ATTACH PARTITION " + own,
		} {
			_, err := c.Exec(ctx, statement)
			if sqlState(err) == undefinedTable { // the day was dropped meanwhile
				break
			}
			if err != nil {
				return fmt.Errorf("create index %s on %s: %w", x.Name, x.Table, err)
			}
		}
	}
	return nil
}
