package manual

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// With deploy/postgresql.conf, Postgres logs a slow statement without its parameters, which can be login codes.
func TestDeploy_PostgresLogsNoParameters(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const code = "code-wxyz"
	var settings []string
	names, values := readSettings(t, "postgresql.conf")
	for i, name := range names {
		settings = append(settings, name+"="+values[i])
	}
	server := servertest.NewPostgres(t, settings...)
	conn, err := pgx.Connect(t.Context(), server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), `SELECT $1::text, pg_sleep_for(current_setting('log_min_duration_statement')::interval)`, code); err != nil {
		t.Fatal(err)
	}
	if err := conn.Ping(t.Context()); err != nil { // the previous statement has now been logged
		t.Fatal(err)
	}
	log, err := server.Log()
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log, "pg_sleep_for") || strings.Contains(log, code) {
		t.Errorf("want the statement without its parameter in the log:\n%s", log)
	}
}
