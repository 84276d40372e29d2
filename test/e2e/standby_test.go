package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Replication stops, the primary dies and the standby is promoted. With a synchronous standby,
// every acknowledged notification survives. With an asynchronous one, some are lost, and /readyz
// has warned about it. The node has the restricted role and a URL with both hosts.
func TestStandby_Promotion(t *testing.T) {
	t.Parallel()
	for _, mode := range sampleOrAll([]string{"async"}, []string{"sync", "async"}) {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			sim, bin := startProviders(t), testkit.Binary(t)
			primary := servertest.NewPostgres(t)
			migrateAndCreateNodeRole(t, primary.URL())
			standby := startStandby(t, primary, mode)
			ledger := fmt.Sprintf("postgres://node@%s,%s/postgres?sslmode=disable", standby.Addr(), primary.Addr())
			dir := writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0)})
			node := newCluster(t, bin, dir, 1, primary.URL(), ledger, servertest.NewRedis(t).URL()).nodes[0]
			if parts, ready := node.readDegradedComponents(); !ready || slices.Contains(parts, "ledger_config") != (mode == "async") {
				t.Errorf("/readyz: got ready=%t, degraded=%q; want ledger_config only with an asynchronous standby", ready, parts)
			}
			numbered := func(n int) message {
				return message{Key: fmt.Sprint("key-", n), Type: "note", Recipient: "u_1", To: addressesFor(sim, "apns", n), Data: map[string]string{"text": "hello"}}
			}
			var acknowledged []string
			for n := range 10 {
				acknowledged = append(acknowledged, node.mustSend(numbered(n), false))
			}

			_ = standby.Kill() // servertest fails the test on errors
			if mode == "sync" {
				node.client = &http.Client{Timeout: time.Second} // the commit blocks without a standby
			}
			if id, _, err := node.post(numbered(10)); err == nil {
				acknowledged = append(acknowledged, id)
			}
			node.client = nil
			_ = primary.Kill()
			_ = standby.Restart()
			promote(t, standby)

			node.mustSend(numbered(11), false)
			lost := 0
			for _, id := range acknowledged {
				var status int
				testkit.Eventually(t, "the node reads from the promoted standby", func() bool {
					status = statusOf(strings.TrimPrefix(node.url(), "http://") + "/v1/notifications/" + id)
					return status == http.StatusOK || status == http.StatusNotFound
				})
				if status == http.StatusNotFound {
					lost++
				}
			}
			if (lost > 0) != (mode == "async") {
				t.Errorf("%d of %d acknowledged notifications were lost", lost, len(acknowledged))
			}
		})
	}
}

// migrateAndCreateNodeRole creates a ledger, and the login "node" with the privileges of roles.sql.
func migrateAndCreateNodeRole(t *testing.T, url string) {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	roles, err := os.ReadFile("../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, string(roles), `CREATE ROLE node LOGIN IN ROLE notifier_node`)
}

// startStandby returns a streaming standby of primary. mode is "sync" or "async".
func startStandby(t *testing.T, primary *servertest.Postgres, mode string) *servertest.Postgres {
	t.Helper()
	host, port, _ := net.SplitHostPort(primary.Addr())
	standby, backup := servertest.NewPostgres(t, "primary_conninfo=user=postgres host="+host+" port="+port), t.TempDir()
	_ = primary.BaseBackup(backup)
	if err := os.WriteFile(filepath.Join(backup, "standby.signal"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_ = standby.RestoreFrom(backup)
	if mode == "sync" {
		execSQL(t, primary.URL(), `ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`)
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

// promote makes a standby writable. It polls, because the snapshot of a waiting pg_promote can block the replay of the
// remaining WAL, and Postgres then cancels the call.
func promote(t *testing.T, standby *servertest.Postgres) {
	t.Helper()
	execSQL(t, standby.URL(), `SELECT pg_promote(wait => false)`)
	testkit.Eventually(t, "the standby is promoted", func() (promoted bool) {
		conn, err := pgx.Connect(t.Context(), standby.URL())
		requireNoError(t, err)
		defer conn.Close(t.Context())
		return conn.QueryRow(t.Context(), `SELECT NOT pg_is_in_recovery()`).Scan(&promoted) == nil && promoted
	})
}

func execSQL(t *testing.T, url string, statements ...string) {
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
