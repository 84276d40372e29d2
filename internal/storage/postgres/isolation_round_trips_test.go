package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Behind a transaction pooler, a statement that has run before takes one round trip, and causes no warning.
func TestIsolation_OneRoundTrip(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c, err := pgx.Connect(ctx, servertest.SharedPostgres(t).URL()+"&default_transaction_isolation=serializable&default_query_exec_mode=cache_describe")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(ctx)
	var trace strings.Builder
	c.PgConn().Frontend().Trace(&trace, pgproto3.TracerOptions{})
	for range 2 {
		trace.Reset()
		var level string
		if err := poolsTransactions.isolate(c).QueryRow(ctx, `SELECT current_setting($1)`, "transaction_isolation").Scan(&level); err != nil || level != "read committed" {
			t.Fatalf("got %q, %v", level, err)
		}
	}
	if got := trace.String(); strings.Count(got, "ReadyForQuery") != 1 || strings.Contains(got, "NoticeResponse") {
		t.Errorf("got these messages, want one round trip without a notice:\n%s", got)
	}
}
