package service_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func (n *node) readiness() (ready bool, degraded []string) {
	n.t.Helper()
	res, err := http.Get(n.URL() + "/readyz")
	noError(n.t, err)
	defer res.Body.Close()
	var body struct{ Degraded []string }
	noError(n.t, json.NewDecoder(res.Body).Decode(&body))
	return res.StatusCode == http.StatusOK, body.Degraded
}

func TestReload_StorePasswords(t *testing.T) {
	t.Parallel()
	database := servertest.NewPostgres(t)
	_, err := postgres.Migrate(t.Context(), database.URL())
	noError(t, err)
	admin, err := pgx.Connect(t.Context(), database.URL())
	noError(t, err)
	defer admin.Close(t.Context())
	execSQL := func(sql string) {
		_, err := admin.Exec(t.Context(), sql)
		noError(t, err)
	}
	var hbaFile string
	noError(t, admin.QueryRow(t.Context(), `SHOW hba_file`).Scan(&hbaFile))
	noError(t, os.WriteFile(hbaFile, []byte("host all node all scram-sha-256\nhost all postgres all trust\n"), 0o600))
	execSQL(`CREATE ROLE node LOGIN SUPERUSER PASSWORD 'first'; SELECT pg_reload_conf()`)
	redis := servertest.NewRedis(t)
	redis.AsNode(t, "../../../deploy/redis.conf")
	setRedisPassword := func(password string) {
		noError(t, redis.Client().Do(t.Context(), "acl", "setuser", "node", "resetpass", ">"+password).Err())
		noError(t, redis.Client().ClientKillByFilter(t.Context(), "user", "node").Err())
	}
	setRedisPassword("first")

	settings := func(ledgerPassword, redisPassword, apiKey string) string {
		return fmt.Sprintf(`ledger: postgres://node:%s@%s/postgres?sslmode=disable
claims: redis://node:%s@%s/0
api_keys: [{name: app, tenant: shop, scopes: [read], sha256: %s}]
channels: {webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}}}}
`, ledgerPassword, database.Addr(), redisPassword, redis.Addr(), testkit.HashKey(apiKey))
	}
	n := startNode(t, settings("first", "first", "leaked"), "webhook")
	awaitReadiness := func(wantFailed bool) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint("the node is ready with reload_failed=", wantFailed), func() bool {
			ready, degraded := n.readiness()
			return ready && slices.Contains(degraded, "reload_failed") == wantFailed
		})
	}

	// The file changes before the servers do. The rest of the reload applies, and the login follows by itself.
	n.reload(settings("second", "first", "replaced"))
	awaitReadiness(true)
	n.expectResponse("401", "GET /v1/types", "", "Authorization", "Bearer leaked")
	execSQL(`ALTER ROLE node PASSWORD 'second'`)
	awaitReadiness(false)
	n.reload(settings("second", "second", "replaced"))
	awaitReadiness(true)
	setRedisPassword("second")
	awaitReadiness(false)

	// The servers change first, and the node loses all of its connections.
	setRedisPassword("third")
	execSQL(`ALTER ROLE node PASSWORD 'third'`)
	testkit.Eventually(t, "the node is not ready", func() bool {
		execSQL(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'node'`)
		ready, _ := n.readiness()
		return !ready
	})
	third := settings("third", "third", "replaced")
	n.reload(third)
	awaitReadiness(false)
	testkit.Eventually(t, "the node runs scripts again", func() bool {
		return strings.Contains(redis.Client().ClientList(t.Context()).Val(), "cmd=evalsha user=node")
	})

	n.reload(strings.NewReplacer("/postgres?", "/other?", "/0\n", "/1\n").Replace(third), "ledger", "claims")
}
