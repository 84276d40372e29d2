package manual

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/redisaudit"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// readSettings parses "name value" and "name = value" lines from a file in deploy/.
func readSettings(t *testing.T, name string) (names, values []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e2e.DeployDir, name))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		name, value, ok := strings.Cut(strings.TrimSpace(line), " ")
		if ok {
			names, values = append(names, name), append(values, strings.Trim(value, `= "`))
		}
	}
	if len(names) < 4 {
		t.Fatalf("%s has only %v", name, names)
	}
	return names, values
}

// The settings in deploy/postgresql.conf pass the durability audit.
func TestDeploy_PostgresSettings(t *testing.T) {
	t.Parallel()
	var set []string
	names, values := readSettings(t, "postgresql.conf")
	for i, name := range names {
		set = append(set, name+"="+values[i])
	}
	url := servertest.NewPostgres(t, set...).URL()
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	l, err := postgres.Open(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if weak, err := l.Audit(t.Context()); err != nil || len(weak) > 0 {
		t.Errorf("got %v, %v; want no warnings", weak, err)
	}
}

// The settings in deploy/redis.conf pass the audit. Redis's defaults must fail it, or the test proves nothing.
func TestDeploy_RedisSettings(t *testing.T) {
	t.Parallel()
	set := []string{"--appendonly", "no"}
	audit := func(set []string) []string {
		faults, err := redisaudit.New(servertest.NewRedis(t, set...).Client(), "a-ledger").Audit(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return faults
	}
	if len(audit(set)) == 0 {
		t.Error("got no warning for a Redis without persistence")
	}
	names, values := readSettings(t, "redis.conf")
	for i, name := range names {
		set = append(set, "--"+name, values[i])
	}
	if faults := audit(set); len(faults) > 0 {
		t.Errorf("got %v, want none", faults)
	}
}

// With the restricted Postgres role and Redis user from deploy/, a node delivers under both orders
// and a rate limit, but cannot migrate.
func TestDeploy_ANodeRunsUnderItsRole(t *testing.T) {
	t.Parallel()
	bin, owner := testkit.Binary(t), e2e.WritePostgresInstallation(t)
	if _, stderr, code := e2e.RunToExit(bin, owner, "migrate"); code != 0 {
		t.Fatalf("migrate: got exit code %d, %s", code, stderr)
	}
	config, err := os.ReadFile(filepath.Join(owner, e2e.ConfigName))
	if err != nil {
		t.Fatal(err)
	}
	ledger := regexp.MustCompile(`postgres://(\w+)@\S+`).FindSubmatch(config)
	cmd := exec.Command(servertest.Program(t, "psql"), string(ledger[0]), "-v", "ON_ERROR_STOP=1", "-f", filepath.Join(e2e.DeployDir, "roles.sql"), "-f", filepath.Join(e2e.DeployDir, "node.sql"))
	cmd.Env = append(cmd.Environ(), "NODE_PASSWORD=it's")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make the roles (with Debian's postgresql-client): %v\n%s", err, out)
	}
	config = bytes.Replace(config, slices.Concat(ledger[1], []byte("@")), []byte("node@"), 1)
	config = bytes.ReplaceAll(config, []byte("max_in_flight:"), []byte("max_per_second: 100, max_in_flight:"))
	if err := os.WriteFile(filepath.Join(owner, e2e.ConfigName), config, 0o600); err != nil {
		t.Fatal(err)
	}
	s := e2e.NewServer(t, bin, owner)
	s.Start()
	var ids []string
	for i, typ := range []string{"note", "digest"} {
		id, err := s.Send(e2e.Message{Key: typ, Type: typ, Recipient: "u", To: e2e.AddressesFor(nil, "apns", i), Data: map[string]string{"text": "hello"}})
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	for _, n := range s.AwaitFinished(ids) {
		if n.State != notifier.StateSent {
			t.Errorf("%s: got %s, want sent", n.Type, n.State)
		}
	}
	if _, stderr, code := e2e.RunToExit(bin, owner, "migrate"); code != 0 {
		t.Errorf("migrate as a node where there is nothing to do: got exit code %d, %s", code, stderr)
	}
	older := exec.Command(servertest.Program(t, "psql"), string(ledger[0]), "-v", "ON_ERROR_STOP=1", "-c",
		"DELETE FROM schema_version WHERE version = (SELECT max(version) FROM schema_version); ALTER TABLE queue RENAME TO q")
	if out, err := older.CombinedOutput(); err != nil {
		t.Fatalf("take the schema back: %v\n%s", err, out)
	}
	if _, stderr, code := e2e.RunToExit(bin, owner, "migrate"); code != 1 || !strings.Contains(stderr, "only the role that owns") {
		t.Errorf("migrate as a node: got exit code %d, %s; want a permission error", code, stderr)
	}
}
