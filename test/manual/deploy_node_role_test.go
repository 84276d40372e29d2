package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// After pg_upgrade to Postgres 16 or later, the owner may no longer alter the role that it created.
// node.sql must still apply its settings, and must not report success if it cannot set the password.
func TestDeploy_NodeRoleWithoutPermissionToAlterIt(t *testing.T) {
	t.Parallel()
	superuser := servertest.NewPostgres(t).URL()
	psql := func(url, password string, args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), servertest.Program(t, "psql"), append([]string{url, "-XAtqw", "-v", "ON_ERROR_STOP=1"}, args...)...)
		cmd.Env = append(cmd.Environ(), "NODE_PASSWORD="+password)
		out, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	admin := func(sql string) string {
		t.Helper()
		out, err := psql(superuser, "", "-c", sql)
		if err != nil {
			t.Fatalf("%s: %v\n%s", sql, err, out)
		}
		return out
	}
	runScript := func(password string) (string, error) {
		return psql(strings.Replace(superuser, "postgres@", "owner@", 1), password, "-f", filepath.Join(e2e.DeployDir, "node.sql"))
	}
	admin(`CREATE ROLE owner LOGIN; CREATE ROLE notifier_node; CREATE ROLE node LOGIN PASSWORD 'old';
		DO $$ BEGIN IF current_setting('server_version_num')::int >= 160000 THEN ALTER ROLE owner CREATEROLE; END IF; END $$`)
	if err := os.WriteFile(admin("SHOW hba_file"), []byte("host all node 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	admin("SELECT pg_reload_conf()")
	testkit.Eventually(t, "node needs its password", func() bool {
		_, err := psql(strings.Replace(superuser, "postgres@", "node@", 1), "", "-c", "SELECT")
		return err != nil
	})

	// Until it is a member of notifier_node, the role may be another application's, and keeps its password.
	const grant = "GRANT notifier_node TO node"
	if out, err := psql(superuser, "other", "-f", filepath.Join(e2e.DeployDir, "node.sql")); err == nil || !strings.Contains(out, grant) {
		t.Fatalf("with an unrelated role: got %v, %s; want an error and advice", err, out)
	}
	admin(grant)

	if out, err := runScript("old"); err != nil {
		t.Fatalf("with the current password: %v\n%s", err, out)
	}
	if got := admin("SELECT rolconfig FROM pg_roles WHERE rolname = 'node'"); !strings.Contains(got, "lock_timeout=1s") {
		t.Errorf("got the settings %q, want those of node.sql", got)
	}
	out, err := runScript("new")
	_, advice, _ := strings.Cut(out, "as a superuser: ")
	if advice, _, _ = strings.Cut(advice, "\n"); err == nil || advice == "" {
		t.Fatalf("with a new password: got %v, %s; want an error and advice", err, out)
	}
	admin(advice)
	if out, err := runScript("new"); err != nil || out != "" {
		t.Fatalf("after %s: got %v, %s", advice, err, out)
	}
	if out, err := runScript(""); err == nil || !strings.Contains(out, "NODE_PASSWORD is not set") {
		t.Errorf("with an empty password: got %v, %s; want an error", err, out)
	}
	if out, err := psql(strings.Replace(superuser, "postgres@", "node:new@", 1), "", "-c", "SELECT"); err != nil {
		t.Errorf("log in with the new password: %v\n%s", err, out)
	}
}
