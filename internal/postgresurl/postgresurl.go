// Package postgresurl reads the Postgres URLs of the ledger and the relay's outbox. Operators often copy them from an
// application, so it also accepts the parameters of other drivers. Errors quote neither the URL nor a parameter's value.
package postgresurl

import (
	"cmp"
	"maps"
	"net/url"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// driverParams configure the application's driver or pool. Postgres would reject them.
var driverParams = []string{
	"connection_limit", "pool_timeout", "socket_timeout", "pgbouncer", "statement_cache_size", "sslaccept", // Prisma
	"max_idle_connection_lifetime", "max_connection_lifetime",
	"ApplicationName", "prepareThreshold", "reWriteBatchedInserts", "stringtype", "tcpKeepAlive", // JDBC
	"connectTimeout", "loginTimeout", "socketTimeout",
	"pool", "encoding", "timeout", "checkout_timeout", "reaping_frequency", "prepared_statements", "advisory_locks", // Rails
	"serverVersion", "charset", // Doctrine
	"pool_size", "prepared_statement_cache_size", "uselibpqcompat", "supa", // Ecto, SQLAlchemy, node-postgres, Supabase
}

// Parse returns the driver's configuration for a connection string, including the pool_ parameters.
func Parse(address string) (*pgxpool.Config, error) {
	u, err := serverurl.ParseStore(address)
	if err != nil {
		return parseConfig(address) // the driver also reads keyword=value pairs, and describes what is invalid
	}
	return Config(*u)
}

// Config is like Parse for a parsed URL.
func Config(u serverurl.URL) (*pgxpool.Config, error) {
	u.Query = maps.Clone(u.Query)
	translateSchema(u.Query)
	translateDriverParams(u.Query)
	return parseConfig(u.String())
}

func parseConfig(address string) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, redactParseError(err)
	}
	return cfg, nil
}

// translateSchema rewrites JDBC's currentSchema and Prisma's schema as search_path.
func translateSchema(params url.Values) {
	path := cmp.Or(params.Get("search_path"), params.Get("currentSchema"))
	if schema := params.Get("schema"); path == "" && schema != "" {
		path = pgx.Identifier{schema}.Sanitize() // Prisma's schema is case-sensitive
	}
	params.Del("currentSchema")
	params.Del("schema")
	if path != "" {
		params.Set("search_path", path)
	}
}

// translateDriverParams rewrites the parameters of other drivers for pgx. It never weakens TLS.
func translateDriverParams(params url.Values) {
	mode, ssl := params.Get("sslmode"), params.Get("ssl")
	switch {
	case params.Get("sslaccept") == "strict", mode == "" && (ssl == "true" || ssl == "1"):
		params.Set("sslmode", "verify-full")
	case mode == "no-verify":
		params.Set("sslmode", "require")
	case mode == "" && ssl != "" && ssl != "false" && ssl != "0":
		params.Set("sslmode", ssl) // asyncpg's name for sslmode
	}
	params.Del("ssl")
	for _, name := range driverParams {
		params.Del(name)
	}
}
