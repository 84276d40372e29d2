package e2e

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// On Azure, the administrators' group owns the schema public of every new database, so the database's owner cannot
// create tables without a grant.
func TestNodesPage_SetupOnAzure(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	server := servertest.NewPostgres(t)
	execSQL(t, server.URL(), `CREATE ROLE administrator LOGIN CREATEROLE CREATEDB;
		CREATE ROLE service_admins ROLE administrator;
		ALTER DATABASE template0 ALLOW_CONNECTIONS true`)
	template := strings.Replace(server.URL(), "/postgres?", "/template0?", 1)
	execSQL(t, template, "ALTER SCHEMA public OWNER TO service_admins")

	r := newRunbook(t)
	r.export("ADMIN_URL", "postgres://administrator@"+server.Addr()+"/postgres")
	r.export("OWNER_PASSWORD", "owner-secret")
	r.export("NODE_PASSWORD", "node-secret")
	r.usePostgresHosts(server.Addr())
	r.useRedis(servertest.NewRedis(t).URL())

	r.follow("operations/nodes.md", "create-database", "owner-config", "migrate")
	r.startNode()
	r.sendOnce("ann")
	r.stopNode()
}
