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
	return parseURL(*u)
}

// ParseApplicationURL is like Parse for a URL that an application's own driver also reads. Those drivers verify the
// certificate if ssl is true, whereas libpq and Parse do not.
func ParseApplicationURL(u serverurl.URL) (*pgxpool.Config, error) {
	u.Query = maps.Clone(u.Query)
	translateSSL(u.Query)
	return parseURL(u)
}

func parseURL(u serverurl.URL) (*pgxpool.Config, error) {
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

// translateSSL rewrites the parameter ssl as sslmode, unless that is set.
func translateSSL(params url.Values) {
	ssl := params.Get("ssl")
	params.Del("ssl")
	if params.Get("sslmode") != "" {
		return
	}
	switch ssl {
	case "", "false", "0":
	case "true", "1":
		params.Set("sslmode", "verify-full")
	default:
		params.Set("sslmode", ssl) // asyncpg's name for sslmode
	}
}

// translateDriverParams rewrites the parameters of other drivers for pgx. It never weakens TLS.
func translateDriverParams(params url.Values) {
	switch {
	case params.Get("sslaccept") == "strict":
		params.Set("sslmode", "verify-full")
	case params.Get("sslmode") == "no-verify":
		params.Set("sslmode", "require")
	}
	for _, name := range driverParams {
		params.Del(name)
	}
}
