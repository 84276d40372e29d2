package manual

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// On Azure, the administrators' group owns the schema public of every new database, so the database's owner cannot
// create tables without a grant.
func TestNodesPage_SetupOnAzure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	server := servertest.NewPostgres(t)
	e2e.ExecSQL(t, server.URL(), `CREATE ROLE administrator LOGIN CREATEROLE CREATEDB;
		CREATE ROLE service_admins ROLE administrator;
		ALTER DATABASE template0 ALLOW_CONNECTIONS true`)
	template := strings.Replace(server.URL(), "/postgres?", "/template0?", 1)
	e2e.ExecSQL(t, template, "ALTER SCHEMA public OWNER TO service_admins")

	r := newRunbook(t)
	r.export("NOTIFIER_ADMIN_URL", "postgres://administrator@"+server.Addr()+"/postgres")
	r.useRedis(servertest.NewRedis(t).URL())

	r.setUp(nodesPage, "setup")
	r.startNode()
	r.sendOnce("ann")
	r.stopNode()
}
