package features

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// postgresSite is a project for a private Postgres server that requires passwords and logs its DDL.
type postgresSite struct {
	*adminShell
	server   *servertest.Postgres
	ownerURL string
}

const adminPassword = "plum-tree-41"

// forEachAdministrator runs a test as a superuser, and as an administrator who is none.
func forEachAdministrator(t *testing.T, test func(*postgresSite)) {
	for name, attributes := range map[string]string{"superuser": "SUPERUSER", "administrator": "CREATEROLE CREATEDB"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newPostgresSite(t, attributes))
		})
	}
}

func newPostgresSite(t *testing.T, attributes string) *postgresSite {
	s := &postgresSite{adminShell: newAdminShell(t), server: servertest.NewPostgres(t)}
	var rules string
	c, err := pgx.Connect(t.Context(), s.server.URL())
	e2e.RequireNoError(t, err)
	defer c.Close(t.Context())
	e2e.RequireNoError(t, c.QueryRow(t.Context(), "SHOW hba_file").Scan(&rules))
	e2e.RequireNoError(t, os.WriteFile(rules, []byte("host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"), 0o600))
	s.sql("postgres", "CREATE ROLE admin LOGIN "+attributes+" PASSWORD '"+adminPassword+"'", "ALTER SYSTEM SET log_statement = 'ddl'", "SELECT pg_reload_conf()")
	s.export("NOTIFIER_ADMIN_URL", "postgres://admin:"+adminPassword+"@"+s.server.Addr()+"/postgres")
	s.export("PATH", filepath.Dir(servertest.Program(t, "pg_dump"))+":"+os.Getenv("PATH"))
	e2e.ReplaceInConfig(t, s.dir, "sqlite:notifier.db", "file:ledger-url\nclaims: "+servertest.NewRedis(t).URL())
	return s
}

// url returns the superuser's URL of a database.
func (s *postgresSite) url(database string) string {
	return strings.Replace(s.server.URL(), "/postgres?", "/"+database+"?", 1)
}

func (s *postgresSite) sql(database string, statements ...string) {
	s.t.Helper()
	e2e.ExecSQL(s.t, s.url(database), statements...)
}

func (s *postgresSite) count(database, query string) int64 {
	s.t.Helper()
	return e2e.QueryNumber(s.t, s.url(database), "SELECT count(*) FROM "+query)
}

func (s *postgresSite) exportOwner(output string) {
	s.ownerURL = lastMatch(`NOTIFIER_OWNER_URL='(.*)'`, output)
	s.export("NOTIFIER_OWNER_URL", s.ownerURL)
}

func (s *postgresSite) setUp() { s.exportOwner(s.want(0, "created the database", "setup-postgres")) }

// send starts a node that must have every permission, and sends n notifications.
func (s *postgresSite) send(n int) {
	node := s.startNode()
	node.AwaitFinished(node.MustSendBatch(e2e.PushMessages(s.sim, 0, n)))
	if degraded, _ := node.ReadDegradedComponents(); slices.ContainsFunc(degraded, func(name string) bool { return name == "ledger_grants" || name == "ledger_config" }) {
		s.t.Errorf("the node reports %v", degraded)
	}
	node.Stop()
}

func passwordOf(url string) string { return lastMatch(`://[^:]*:([^@]*)@`, url) }

func TestSetupPostgres_SurvivesKillsAndAFullDisk(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachAdministrator(t, func(s *postgresSite) {
		s.wantFullDiskFails("setup-postgres")
		if s.count("postgres", "pg_roles WHERE rolname LIKE 'notifier%'") != 0 || s.read("ledger-url") != "" {
			s.t.Error("a full disk left roles or a file")
		}
		e2e.RequireNoError(s.t, os.Chmod(s.dir, 0o750|fs.ModeSetgid))
		output, code := s.killUntilDone("setup-postgres", func() {})
		if code != 0 {
			s.t.Fatalf("got the exit code %d:\n%s", code, output)
		}
		s.exportOwner(output)
		nodeURL := s.read("ledger-url")
		s.want(0, "nothing to do", "setup-postgres")
		s.want(0, "nothing to do", "migrate")
		s.send(1)

		info, err := os.Stat(s.path("ledger-url"))
		if err != nil || info.Mode() != 0o640 || s.read("ledger-url") != nodeURL || slices.Contains(s.list("."), ".ledger-url.partial") {
			s.t.Errorf("got %v, %v and the files %v, want an unchanged ledger-url with the mode 0640, and no draft", info, err, s.list("."))
		}
		log, err := s.server.Log()
		e2e.RequireNoError(s.t, err)
		_, log, _ = strings.Cut(log, "CREATE ROLE notifier_")
		if log == "" || strings.Contains(log, passwordOf(s.ownerURL)) || strings.Contains(log+output, passwordOf(nodeURL)) || strings.Contains(output, adminPassword) {
			s.t.Error("a password is in Postgres's log or the output, or the log lacks the statements")
		}
	})
}

func TestSetupPostgres_TouchesOnlyItsOwn(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachAdministrator(t, func(s *postgresSite) {
		s.sql("postgres", "CREATE DATABASE shop", "CREATE ROLE blog_node")
		s.want(1, "the database shop exists", "setup-postgres -database shop")
		s.want(1, "the role blog_node exists", "setup-postgres -database blog")
		s.want(2, "-database must be", "setup-postgres -database 'a b'")
		s.setUp()
		s.want(1, "ledger-url exists", "setup-postgres -database staging")

		// Another directory must not replace the passwords that nodes use.
		e2e.RequireNoError(s.t, os.Mkdir(s.path("staging"), 0o700))
		s.want(1, "already set up", "setup-postgres -config staging/notifier.yaml")
		s.sql("postgres", "ALTER DATABASE notifier RENAME TO renamed")
		s.want(1, "the database renamed uses the role", "setup-postgres -config staging/notifier.yaml")
		s.sql("postgres", "ALTER DATABASE renamed RENAME TO notifier")

		staging := s.want(0, "created", "setup-postgres -config staging/notifier.yaml -database staging")
		for _, pair := range [][2]string{{"notifier", "staging"}, {"staging", "notifier"}} {
			const readers = "pg_roles WHERE rolname LIKE '%s\\_%%' AND has_any_column_privilege(oid, 'suppression', 'SELECT')"
			if own, other := s.count(pair[0], fmt.Sprintf(readers, pair[0])), s.count(pair[0], fmt.Sprintf(readers, pair[1])); own != 3 || other != 0 {
				s.t.Errorf("%d of its own roles and %d others can read the ledger %s, want 3 and 0", own, other, pair[0])
			}
		}
		s.send(1)

		// The owner's URL must not select another ledger than the configuration, or any beside SQLite.
		s.exportOwner(staging)
		testkit.WriteFiles(s.t, s.dir, map[string]string{"sqlite.yaml": "ledger: sqlite:notifier.db\n"})
		for _, args := range []string{"migrate", "backup copy.dump", "restore copy.dump"} {
			s.want(1, "has another ledger", args)
			s.want(1, "is SQLite", args+" -config sqlite.yaml")
		}
	})
}

// A database that an operator has recreated lacks the comment of a complete setup, but its nodes use their passwords.
func TestSetupPostgres_RefusesARecreatedDatabase(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachAdministrator(t, func(s *postgresSite) {
		s.setUp()
		s.sql("postgres", "DROP DATABASE notifier WITH (FORCE)", "CREATE DATABASE notifier OWNER notifier_owner")
		s.want(0, "applied", "migrate")
		s.wantAfter("mkdir staging", 1, "the database notifier exists", "setup-postgres -config staging/notifier.yaml")
		s.send(1)
	})
}

func TestMigrate_UpdatesPermissions(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachAdministrator(t, func(s *postgresSite) {
		s.setUp()
		s.configure("heartbeat_url: ${UNSET_SECRET}")
		s.sql("notifier", "REVOKE INSERT ON consent FROM notifier_node", "CREATE ROLE stranger", "GRANT SELECT ON link_secret TO stranger")
		s.wantAfter("unset NOTIFIER_OWNER_URL", 0, "nothing to do", "migrate") // as a package's upgrade does
		s.want(0, "granted INSERT ON consent TO notifier_node\nrevoked SELECT ON link_secret FROM stranger\n", "migrate")

		// A role that can write may be a running node's.
		s.sql("notifier", "GRANT INSERT ON notification TO stranger")
		s.want(0, "were not updated", "migrate")
		s.sql("notifier", "REVOKE INSERT ON notification FROM stranger")
		if got := s.want(0, "nothing to do", "migrate"); strings.Contains(got, "warning") {
			s.t.Errorf("got %s, want no warning", got)
		}
	})
}
