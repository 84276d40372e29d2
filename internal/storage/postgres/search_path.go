package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/deadclient"
)

// ledgerSchemaSQL returns the quoted name of the schema on the search path that contains a
// ledger, or else of the one in which new tables are created. It is empty if there is neither.
const ledgerSchemaSQL = `SELECT coalesce((SELECT relnamespace::regnamespace::text FROM pg_class WHERE oid = to_regclass('attempt_end')),
	quote_ident(current_schema()), '')`

// connectForMigration opens a connection that creates and finds objects in the ledger's schema.
func connectForMigration(ctx context.Context, url string) (_ *pgx.Conn, err error) {
	schema, err := resolveSearchPath(ctx, url)
	if err != nil {
		return nil, err
	}
	c, err := connectWithoutSettings(ctx, url, "notifier migrate")
	if err != nil {
		return nil, err
	}
	deadclient.FreeLocks(ctx, c)
	if schema == "" {
		return c, nil
	}
	if _, err := c.Exec(ctx, `SELECT set_config('search_path', $1, false)`, schema); err != nil {
		return nil, errors.Join(fmt.Errorf("set search_path: %w", err), c.Close(context.WithoutCancel(ctx)))
	}
	return c, nil
}

// resolveSearchPath returns the schema that the URL's search_path parameter selects, or "" if
// connections use the right schema by default. It fails if the parameter cannot take effect.
func resolveSearchPath(ctx context.Context, url string) (schema string, err error) {
	cfg, err := parseURL(url)
	if err != nil {
		return "", err
	}
	path := cfg.ConnConfig.RuntimeParams["search_path"]
	if path == "" {
		return "", nil
	}
	mode, err := detectPooler(ctx, url)
	if err != nil {
		return "", err
	}
	c, err := connectWithoutSettings(ctx, url, applicationName)
	if err != nil {
		return "", err
	}
	defer c.Close(context.WithoutCancel(ctx))
	var byDefault string
	err = pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, ledgerSchemaSQL).Scan(&byDefault); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `SELECT set_config('search_path', $1, true)`, path); err != nil {
			return err
		}
		return tx.QueryRow(ctx, ledgerSchemaSQL).Scan(&schema)
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("resolve search_path %q: %w", path, err)
	case schema == "":
		return "", fmt.Errorf("search_path %q in the ledger URL names no schema that this role can use: "+
			"run CREATE SCHEMA as the owner, or deploy/roles.sql to grant nodes access", path)
	case mode != poolsTransactions:
		return schema, nil
	case schema != byDefault:
		return "", fmt.Errorf("a connection pooler in transaction mode discards search_path in the ledger URL: "+
			"run ALTER ROLE %s SET search_path = %s and restart the pooler, or use session pooling", pgx.Identifier{cfg.ConnConfig.User}.Sanitize(), schema)
	}
	return "", nil
}
