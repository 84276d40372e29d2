package postgres

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// wantTCPSettings compares the names of the server's TCP settings that were changed after connecting.
func wantTCPSettings(t *testing.T, db querier, want string) {
	t.Helper()
	const changedSQL = `SELECT coalesce(string_agg(name, ' ' ORDER BY name), '') FROM pg_settings
		WHERE name LIKE 'tcp%' AND source = 'session'`
	var got string
	if err := db.QueryRow(t.Context(), changedSQL).Scan(&got); err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("the session changed %q, want %q", got, want)
	}
}

// Without keepalives, Postgres keeps a connection that a node has abandoned for two hours.
func TestServerKeepalives_Node(t *testing.T) {
	t.Parallel()
	l := newLedger(nil)
	defer l.Close()
	if err := l.openPools(t.Context(), servertest.SharedPostgres(t).URL()); err != nil {
		t.Fatal(err)
	}
	wantTCPSettings(t, l.hot, "tcp_keepalives_idle tcp_keepalives_interval")
	wantTCPSettings(t, l.reads, "tcp_keepalives_idle tcp_keepalives_interval")
}

// Both connections of a migration hold locks.
func TestServerKeepalives_Migration(t *testing.T) {
	t.Parallel()
	url := servertest.SharedPostgres(t).Database(t)
	for name, connect := range map[string]func(context.Context, string) (*pgx.Conn, error){
		"statements": connectForMigration,
		"lock":       lockMigrations,
	} {
		t.Run(name, func(t *testing.T) {
			c, err := connect(t.Context(), url)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close(t.Context())
			wantTCPSettings(t, c, "tcp_keepalives_idle tcp_keepalives_interval tcp_user_timeout")
		})
	}
}
