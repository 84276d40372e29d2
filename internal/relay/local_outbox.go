package relay

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"

	"github.com/jackc/pgx/v5/pgconn"
)

// OpenLocalOutbox is like Open, but accepts only a Postgres outbox on this machine. It checks the hosts that the driver
// would use, which a query parameter or PGHOST can also name.
func OpenLocalOutbox(ctx context.Context, from string, log *slog.Logger) (Source, error) {
	u, err := loadSourceURL(from, log)
	if err != nil {
		return nil, invalidURL("%v", err)
	}
	if !postgresScheme.MatchString(u.Scheme) {
		return nil, invalidURL("the scheme must be postgres")
	}
	cfg, _, err := parsePostgresURL(*u.URL)
	if err != nil {
		return nil, err
	}
	for _, server := range append(cfg.ConnConfig.Fallbacks, &pgconn.FallbackConfig{Host: cfg.ConnConfig.Host}) {
		if !isLocalHost(server.Host) {
			return nil, invalidURL("the host must be localhost, a loopback address or a Unix socket, because relaying consumes the rows")
		}
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	return openPostgres(ctx, u, log)
}

func isLocalHost(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || filepath.IsAbs(host) || err == nil && ip.Unmap().IsLoopback()
}
