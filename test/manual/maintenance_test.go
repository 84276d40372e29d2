package manual

import (
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const maintenancePage = "operations/maintenance.md"

// A node with the shipped roles and ACL sends after each procedure. The switchovers follow the rotations, so that the
// node must connect with its new logins.
func TestMaintenancePage(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	redis, replica := startShippedRedisPair(t)
	sentinel := startShippedSentinel(t, redis)
	r.useRedis("redis+sentinel://node:CHANGE-ME@" + sentinel.addr + "/primary?sentinel_password=sentinel-secret")
	primary := r.useNewPostgres()
	standby := e2e.StartStandby(t, primary, "sync")
	r.usePostgresHosts(primary.Addr() + "," + standby.Addr())
	r.systemctl = map[string]func(){
		"reload notifier": r.reloadLogin,
		"restart notifier": func() {
			r.stopNode()
			r.startNode()
		},
		"stop postgresql@15-main": func() {
			e2e.RequireNoError(t, syscall.Kill(primary.Pid(), syscall.SIGINT))
			testkit.Eventually(t, "the primary has shut down", func() bool {
				log, _ := primary.Log()
				return strings.Contains(log, "database system is shut down")
			})
		},
	}
	wantHealthy := func(after string) {
		t.Helper()
		r.follow(maintenancePage, "ready")
		testkit.Eventually(t, "nothing is degraded after the "+after, func() bool {
			return strings.Contains(r.run("curl -s http://127.0.0.1:8080/readyz || true"), `"degraded":[]`)
		})
		r.sendOnce(after)
	}
	r.startNode()
	wantHealthy("start")

	onEachRedis := func(mark string) {
		for _, server := range []*shippedRedis{redis, replica} {
			r.export("REDIS_ADMIN_URL", server.adminURL())
			r.follow(maintenancePage, mark)
		}
	}
	r.export("NEW_PASSWORD", "new-secret")
	oldLogin := r.run("cat ledger-url")
	r.follow(maintenancePage, "rotate-postgres")
	testkit.Eventually(t, "the node has closed the old role's connections", func() bool {
		return r.run(`psql -Atc "SELECT count(*) FROM pg_stat_activity WHERE usename = 'notifier_node'" "$OWNER_URL"`) == "0"
	})
	r.export("OLD_ROLE", "notifier_node")
	// After node.sql, notifier_node is a group, and removing its password would leave the old login valid.
	r.run(`psql -c 'ALTER ROLE notifier_node NOLOGIN' "$NOTIFIER_ADMIN_URL"`)
	r.findPastedBlock("operations/maintenance.md", "PASSWORD NULL").wantFailure("", "the nodes used another role")
	r.run(`psql -c 'ALTER ROLE notifier_node LOGIN' "$NOTIFIER_ADMIN_URL"`)
	r.follow(maintenancePage, "remove-postgres-password")
	r.wantOutput("psql -c SELECT '"+oldLogin+"' 2>&1 || true", "authentication failed")
	r.wantOutput("notifier setup-postgres", "nothing to do")
	onEachRedis("add-redis-password")
	r.follow(maintenancePage, "rotate-redis")
	onEachRedis("remove-redis-password")
	r.wantOutput(`redis-cli -u "$REDIS_ADMIN_URL" AUTH node CHANGE-ME`, "WRONGPASS")
	wantHealthy("rotations")

	r.export("PRIMARY_URL", primary.URL())
	r.export("STANDBY_URL", standby.URL())
	r.follow(maintenancePage, "switch-postgres")
	wantHealthy("postgres-switchover")

	redis.await("state=online", "INFO", "replication")
	r.export("SENTINEL_URL", sentinel.adminURL())
	r.follow(maintenancePage, "switch-sentinel")
	redis.await("master_link_status:up", "INFO", "replication")
	wantHealthy("redis-switchover")

	r.follow(maintenancePage, "restart")
	wantHealthy("restart")
	r.stopNode()
}

// reloadLogin reloads the node, and waits for the log message that the page tells operators to wait for.
func (r runbook) reloadLogin() {
	r.t.Helper()
	updates := func() int { return strings.Count(r.node().log(), "login updated") }
	before := updates()
	e2e.RequireNoError(r.t, r.node().cmd.Process.Signal(syscall.SIGHUP))
	testkit.Eventually(r.t, "the node uses the new login", func() bool { return updates() > before })
}

// Under the shipped ACL, a script's writes survive a switchover without Sentinel, and a restart from a rewritten
// configuration file.
func TestMaintenancePage_RedisKeepsItsData(t *testing.T) {
	t.Parallel()
	r := runbook{newHostTerminal(t)}
	old, promoted := startShippedRedisPair(t)
	promoted.await("aof_rewrite_in_progress:0", "INFO", "persistence")
	// Redis logs a script with several writes as a transaction, and checks permissions when it replays one.
	r.run("redis-cli -e -u redis://node:CHANGE-ME@" + old.addr + ` EVAL "redis.call('SET', '{a}', 1) redis.call('SET', '{b}', 2)" 0`)
	r.export("REDIS_ADMIN_URL", old.adminURL())
	old.await("state=online", "INFO", "replication")
	r.follow(maintenancePage, "switch-redis")
	old.await("master_link_status:up", "INFO", "replication")

	promoted.await("OK", "CONFIG", "REWRITE")
	old.stop()
	promoted.stop()
	promoted.start()
	if got := promoted.query("MGET", "{a}", "{b}"); got != "1\n2" {
		t.Errorf("got %q, want both values", got)
	}
	r.wantOutput("redis-cli -u redis://"+promoted.addr+" GET '{a}'", "NOAUTH")
}

// The commands close the server connection of a session that stays open.
func TestMaintenancePage_PgBouncer(t *testing.T) {
	t.Parallel()
	r := runbook{newHostTerminal(t)}
	server := servertest.SharedPostgres(t)
	host, port, _ := net.SplitHostPort(server.Addr())
	pooler := servertest.NewPgBouncer(t, server, "admin_users = postgres", "pool_mode = session", "server_fast_close = 1",
		"[databases]", "notifier = dbname=postgres host="+host+" port="+port)
	url := pooler.URL("postgres://postgres@" + server.Addr())
	session, err := pgx.Connect(t.Context(), url+"/notifier")
	e2e.RequireNoError(t, err)
	defer session.Close(t.Context())
	e2e.RequireNoError(t, session.Ping(t.Context()))

	r.export("PGBOUNCER_URL", url+"/pgbouncer")
	r.follow(maintenancePage, "pgbouncer")
	if session.Ping(t.Context()) == nil {
		t.Error("the session kept its server connection")
	}
}
