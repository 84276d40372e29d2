package manual

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const nodesPage = "operations/nodes.md"

// runbook follows the manual's procedures in the quick start's directory, with the simulator running.
type runbook struct{ *terminal }

func newRunbook(t *testing.T) runbook {
	t.Helper()
	r := runbook{newHostTerminal(t)}
	files, err := filepath.Abs(e2e.DeployDir)
	e2e.RequireNoError(t, err)
	r.export("DEPLOY", files)
	r.export("PSQL_PAGER", "")
	r.run("notifier init -simulated .")
	r.run("notifier simulate -dir . &")
	return r
}

func (r runbook) export(name, value string) { r.env = append(r.env, name+"="+value) }

// run returns the output of a command, which must succeed. Its second word must not contain an address.
func (r runbook) run(command string) string {
	r.t.Helper()
	return strings.TrimSpace(r.runCommands(r.t, []string{command})[strings.Fields(command)[1]])
}

// wantOutput checks that a command's output contains want.
func (r runbook) wantOutput(command, want string) {
	r.t.Helper()
	if got := r.run(command); !strings.Contains(got, want) {
		r.t.Fatalf("%s printed %q, want %q", command, got, want)
	}
}

// follow runs a page's shell blocks with the given marks.
func (r runbook) follow(page string, marks ...string) {
	r.t.Helper()
	for _, mark := range marks {
		r.runExamples(r.t, markedExamples(r.t, e2e.RepoPath("docs", page), mark))
	}
}

// node returns the server that was started last.
func (r runbook) node() job { return r.jobs[len(r.jobs)-1] }

func (r runbook) startNode() { r.run("notifier serve &") }

func (r runbook) stopNode() { r.stopJob(r.t, r.node().cmd) }

// sendOnce sends or replays an email to name, and checks that exactly one has arrived.
func (r runbook) sendOnce(name string) {
	r.t.Helper()
	r.run("notifier send -type order_shipped -data order_id=42 -data carrier=DHL -recipient " + name + " -key " + name + " -to email=" + name + "@example.com")
	testkit.Eventually(r.t, "the email to "+name+" is sent", func() bool {
		return strings.Contains(r.run("notifier status -key "+name), "\nsent ")
	})
	inbox := r.run("curl -s http://127.0.0.1:2080/_simulate/inbox")
	if got := strings.Count(inbox, `"address":"`+name+`@example.com"`); got != 1 {
		r.t.Fatalf("%s got %d emails, want 1", name, got)
	}
}

// useRedis replaces SQLite in the configuration with the files that hold the stores' URLs, and writes that of Redis.
func (r runbook) useRedis(url string) {
	r.t.Helper()
	config, err := os.ReadFile(filepath.Join(r.dir, e2e.ConfigName))
	e2e.RequireNoError(r.t, err)
	testkit.WriteFiles(r.t, r.dir, map[string]string{
		e2e.ConfigName: strings.Replace(string(config), "ledger: sqlite:notifier.db", "ledger: file:ledger-url\nclaims: file:redis-url", 1),
		"redis-url":    url,
	})
}

// startPostgres starts a server on which only the superuser needs no password, and exports its URL.
func (r runbook) startPostgres() *servertest.Postgres {
	r.t.Helper()
	server := servertest.NewPostgres(r.t)
	r.export("NOTIFIER_ADMIN_URL", server.URL())
	const rules = "host all,replication postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
	e2e.RequireNoError(r.t, os.WriteFile(r.run(`psql -Atc 'SHOW hba_file' "$NOTIFIER_ADMIN_URL"`), []byte(rules), 0o600))
	e2e.ExecSQL(r.t, server.URL(), "SELECT pg_reload_conf()")
	return server
}

// useNewPostgres starts a server, and creates an empty ledger on it.
func (r runbook) useNewPostgres() *servertest.Postgres {
	r.t.Helper()
	server := r.startPostgres()
	r.setUp(nodesPage, "setup")
	return server
}

// setUp runs a page's setup-postgres command, and exports the owner's URL that it prints. The changelog and the examples
// call that OWNER_URL.
func (r runbook) setUp(page, mark string) {
	r.t.Helper()
	example := markedExamples(r.t, e2e.RepoPath("docs", page), mark)[0]
	printed := r.run(example.commands[0])
	for line := range strings.Lines(example.output) {
		if start, _, _ := strings.Cut(strings.TrimSpace(line), "…"); !strings.Contains(printed, start) {
			r.t.Errorf("%s printed %q, want %q", example.commands[0], printed, line)
		}
	}
	_, url, _ := strings.Cut(printed, "NOTIFIER_OWNER_URL='")
	url, _, _ = strings.Cut(url, "'")
	r.exportOwner(url)
}

func (r runbook) exportOwner(url string) {
	r.export("NOTIFIER_OWNER_URL", url)
	r.export("OWNER_URL", url)
}

// usePostgresHosts replaces the hosts in the owner's and the nodes' URLs.
func (r runbook) usePostgresHosts(hosts string) {
	move := func(url string) string { return regexp.MustCompile(`@[^/]*/`).ReplaceAllString(url, "@"+hosts+"/") }
	r.exportOwner(move(r.run("printenv NOTIFIER_OWNER_URL")))
	testkit.WriteFiles(r.t, r.dir, map[string]string{"ledger-url": move(r.run("cat ledger-url"))})
}

// A ledger moves from SQLite to Postgres. After both stores are lost, its dump is restored on a server without its roles.
func TestPages_MoveAndRestoreOnNewServer(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	r.sendOnce("ann")
	r.stopNode()

	redis := servertest.NewRedis(t)
	r.useRedis(redis.URL())
	lost := r.useNewPostgres()
	r.export("SQLITE_FILE", "notifier.db")
	r.follow("guides/move-to-postgres.md", "move")
	r.run("notifier migrate -events")
	r.startNode()
	r.sendOnce("ann")
	r.sendOnce("bob")
	r.follow(backupPage, "backup")
	r.follow("operations/upgrade.md", "migrate")
	const listPrivileges = `psql -At "$OWNER_URL" -c "SELECT proname, proacl FROM pg_proc WHERE prosecdef UNION ALL
		SELECT relname, relacl FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relacl IS NOT NULL AND NOT relispartition ORDER BY 1"`
	privileges := r.run(listPrivileges)
	r.stopNode()
	e2e.RequireNoError(t, lost.Kill())
	e2e.RequireNoError(t, redis.Flush())

	r.startPostgres()
	r.run("rm ledger-url")
	r.setUp(restorePage, "restore")
	r.startNode()
	r.wantOutput("notifier pauses", "ledger_rewound")
	r.wantOutput(listPrivileges, privileges)
	for _, name := range []string{"ann", "bob", "cat"} {
		r.sendOnce(name)
	}
	r.stopNode()
}

func TestChangelog_UndoEarlierRoles(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useRedis(servertest.SharedRedis(t).URL())
	r.useNewPostgres()
	r.run(`psql "$OWNER_URL" -c 'CREATE TABLE shop (item int);
		GRANT SELECT ON shop TO notifier_reader;
		REVOKE TEMPORARY ON DATABASE notifier FROM PUBLIC'`)
	r.runExamples(t, markedExamples(t, e2e.RepoPath("CHANGELOG.md"), "undo-roles"))
	r.wantOutput(`psql -At "$OWNER_URL" -c "SELECT has_database_privilege('public', 'notifier', 'TEMPORARY'),
		has_table_privilege('notifier_reader', 'shop', 'SELECT'), has_table_privilege('notifier_reader', 'outcome', 'SELECT')"`, "t|f|t")
}

// The page's settings and commands give a project two nodes with keys, an outbox and an alarm.
func TestNodesPage_TwoNodes(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	var heartbeats atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { heartbeats.Add(1) }))
	defer service.Close()
	r := newRunbook(t)
	app := r.useNewPostgres().Database(t)
	page := e2e.ReadManualPage(t, nodesPage)
	settings := regexp.MustCompile(`(?m)^(heartbeat_url|outbox): .*\n`).FindAllString(page, -1)
	r.useRedis(servertest.NewRedis(t).URL())
	config := strings.Replace(r.run("cat notifier.yaml"), r.ports.Replace(`{http: "127.0.0.1:8080", grpc: "127.0.0.1:8090"}`), `{http: "${LISTEN}"}`, 1)
	testkit.WriteFiles(t, r.dir, map[string]string{e2e.ConfigName: config + "\n" + strings.Join(settings, ""), "app-url": app})
	r.export("DATABASE_URL", app)
	r.run(regexp.MustCompile("notifier relay -schema[^`]*").FindString(page))
	r.follow(nodesPage, "keys")
	r.export("HEARTBEAT_URL", service.URL)
	r.run("env LISTEN=127.0.0.1:8080 notifier serve &")
	r.run("env LISTEN=127.0.0.1:8081 notifier serve &")

	e2e.ExecSQL(t, app, `INSERT INTO notifier_outbox (message) VALUES ('{"key": "k", "type": "order_shipped", "recipient": "u_42",
		"to": {"email": "ann@example.com"}, "data": {"order_id": "42", "carrier": "DHL"}}')`)
	r.wantOutput("curl -s 'http://127.0.0.1:2080/_simulate/inbox?wait=1m'", "ann@example.com")
	testkit.Eventually(t, "both nodes have sent a heartbeat", func() bool { return heartbeats.Load() >= 2 })
	r.wantOutput("notifier keys list", "archive")
}
