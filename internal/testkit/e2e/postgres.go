package e2e

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func QueryNumber(t *testing.T, database, query string) (n int64) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if err := conn.QueryRow(t.Context(), query).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func ExecSQL(t *testing.T, url string, statements ...string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, statement := range statements {
		// A change to a table locks it and each partition, which can deadlock with a running node's transactions.
		testkit.Eventually(t, "the statement avoids a deadlock", func() bool {
			_, err = conn.Exec(t.Context(), statement)
			failure, ok := errors.AsType[*pgconn.PgError](err)
			return !ok || failure.Code != "40P01"
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// StartStandby returns a streaming standby of primary. mode is "sync" or "async".
func StartStandby(t *testing.T, primary *servertest.Postgres, mode string) *servertest.Postgres {
	t.Helper()
	host, port, _ := net.SplitHostPort(primary.Addr())
	standby, backup := servertest.NewPostgres(t, "primary_conninfo=user=postgres host="+host+" port="+port), t.TempDir()
	_ = primary.BaseBackup(backup)
	if err := os.WriteFile(filepath.Join(backup, "standby.signal"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_ = standby.RestoreFrom(backup)
	if mode == "sync" {
		ExecSQL(t, primary.URL(), `ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`)
	}
	conn, err := pgx.Connect(t.Context(), primary.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	testkit.Eventually(t, "the standby is streaming", func() (ok bool) {
		const streaming = `SELECT EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = $1)`
		return conn.QueryRow(t.Context(), streaming, mode).Scan(&ok) == nil && ok
	})
	return standby
}

// Promote makes a standby writable. It polls, because the snapshot of a waiting pg_promote can block the replay of the
// remaining WAL, and Postgres then cancels the call.
func Promote(t *testing.T, standby *servertest.Postgres) {
	t.Helper()
	ExecSQL(t, standby.URL(), `SELECT pg_promote(wait => false)`)
	testkit.Eventually(t, "the standby is promoted", func() (promoted bool) {
		conn, err := pgx.Connect(t.Context(), standby.URL())
		RequireNoError(t, err)
		defer conn.Close(t.Context())
		return conn.QueryRow(t.Context(), `SELECT NOT pg_is_in_recovery()`).Scan(&promoted) == nil && promoted
	})
}
