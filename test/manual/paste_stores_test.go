package manual

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A managed service's administrator can create roles and databases, but is not a superuser. The command grants to
// that role by name, because GRANT TO CURRENT_USER crashes some Supabase servers (github.com/supabase/postgres/issues/2348).
func TestPaste_PostgresSetupWithoutSuperuser(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	server := servertest.NewPostgres(t)
	e2e.ExecSQL(t, server.URL(), "CREATE ROLE administrator LOGIN CREATEROLE CREATEDB")
	r := newRunbook(t)
	r.export("NOTIFIER_ADMIN_URL", "postgres://administrator@"+server.Addr()+"/postgres")
	r.useRedis(servertest.NewRedis(t).URL())

	r.setUp(nodesPage, "setup")
	r.startNode()
	r.sendOnce("ann")
	r.stopNode()
}

// The switchover neither stops the primary without a standby, nor promotes the standby beside a running primary.
func TestPaste_PostgresSwitchover(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	primary := servertest.NewPostgres(t)
	r := runbook{newHostTerminal(t)}
	r.export("PRIMARY_URL", primary.URL())
	r.export("STANDBY_URL", e2e.StartStandby(t, primary, "sync").URL())

	block := r.findPastedBlock(maintenancePage, "pg_promote")
	block.wantRefusal("unset PRIMARY_URL", "PRIMARY_URL")
	block.wantRefusal("unset STANDBY_URL", "STANDBY_URL")
	block.wantRefusal("STANDBY_URL=$PRIMARY_URL", "not a streaming standby")
	block.wantRefusal("PRIMARY_URL=$STANDBY_URL", "PRIMARY_URL is a standby")
	block.wantFailure(brokenCommand("systemctl"), "systemctl failed")
	// The fake systemctl succeeds and stops nothing, as on the wrong host.
	block.wantFailure("", "still running")
	r.wantOutput(`psql -Atc 'SELECT pg_is_in_recovery()::text' "$STANDBY_URL"`, "true")
}

func TestPaste_KeepsPostgresPasswordInUse(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useNewPostgres()
	node, err := pgx.Connect(t.Context(), r.run("cat ledger-url"))
	e2e.RequireNoError(t, err)
	defer node.Close(t.Context())

	r.findPastedBlock(maintenancePage, "PASSWORD NULL").wantFailure("OLD_ROLE=notifier_node", "still has connections")
	r.run(`psql -c SELECT "$(cat ledger-url)"`)
}

func TestPaste_KeepsRedisPasswordInUse(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	redis, _ := startShippedRedisPair(t)
	r := runbook{newHostTerminal(t)}
	r.export("REDIS_ADMIN_URL", redis.adminURL())
	before := redis.query("ACL", "GETUSER", "node")

	add := r.findPastedBlock(maintenancePage, "SETUSER")
	remove := r.findPastedBlock(maintenancePage, "resetpass")
	add.wantFailure("", "NEW_PASSWORD")
	remove.wantFailure("", "NEW_PASSWORD")
	remove.wantFailure("NEW_PASSWORD=never-added", "WRONGPASS")
	if after := redis.query("ACL", "GETUSER", "node"); after != before {
		t.Errorf("the user changed from\n%s\nto\n%s", before, after)
	}

	for _, block := range []pastedBlock{add, add, remove, remove} {
		block.wantSuccess("NEW_PASSWORD=new")
	}
	r.wantOutput(`redis-cli -u "$REDIS_ADMIN_URL" AUTH node new`, "OK")
}
