package deadclient_test

import (
	"context"
	"runtime"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/deadclient"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

func connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url+"&default_query_exec_mode=exec")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// wantSessionSettings compares the names of the TCP settings that were changed after connecting.
func wantSessionSettings(t *testing.T, c *pgx.Conn, want string) {
	t.Helper()
	const changedSQL = `SELECT coalesce(string_agg(name, ' ' ORDER BY name), '') FROM pg_settings
		WHERE name LIKE 'tcp%' AND source = 'session'`
	var got string
	if err := c.QueryRow(t.Context(), changedSQL).Scan(&got); err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("the session changed %q, want %q", got, want)
	}
}

// Without a unit, the keepalives are in seconds, but tcp_user_timeout is in milliseconds.
func TestEffectiveValues(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("tcp_user_timeout requires Linux")
	}
	t.Parallel()
	c := connect(t, servertest.SharedPostgres(t).URL())
	deadclient.FreeLocks(t.Context(), c)
	for name, want := range map[string]string{"tcp_keepalives_idle": "30s", "tcp_keepalives_interval": "5s", "tcp_user_timeout": "60000ms"} {
		var got string
		err := c.QueryRow(t.Context(), `SELECT setting || unit FROM pg_settings WHERE name = $1`, name).Scan(&got)
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
	}
}

func TestOperatorsValuesStay(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	configured := server.Database(t)
	const alterSQL = `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET tcp_keepalives_idle = 600', current_database()); END $$`
	if _, err := connect(t, configured).Exec(t.Context(), alterSQL); err != nil {
		t.Fatal(err)
	}
	for name, url := range map[string]string{
		"URL parameter":    server.URL() + "&tcp_keepalives_idle=600",
		"URL options":      server.URL() + "&options=-ctcp_keepalives_idle%3D600",
		"explicit zero":    server.URL() + "&tcp_keepalives_idle=0",
		"database setting": configured,
	} {
		t.Run(name, func(t *testing.T) {
			c := connect(t, url)
			deadclient.FreeSlot(t.Context(), c)
			wantSessionSettings(t, c, "tcp_keepalives_interval")
			deadclient.FreeLocks(t.Context(), c)
			wantSessionSettings(t, c, "tcp_keepalives_interval tcp_user_timeout")
		})
	}
}

func TestPgBouncer(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	for _, mode := range []string{"session", "transaction"} {
		t.Run(mode, func(t *testing.T) {
			bouncer := servertest.NewPgBouncer(t, server, "pool_mode = "+mode, "default_pool_size = 1")
			c := connect(t, bouncer.URL(server.URL()))
			deadclient.FreeSlot(t.Context(), c)
			deadclient.FreeLocks(t.Context(), c)
			wantSessionSettings(t, c, "")
		})
	}
}
