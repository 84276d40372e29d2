package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// writePostgresInstallation returns an installation that uses an empty Postgres database.
func writePostgresInstallation(t *testing.T) (dir string) {
	t.Helper()
	dir = writeInstallation(t, startProviders(t), 0, map[string]string{
		"note": quickPolicy(notifier.OrderSendFirst, 0), "digest": quickPolicy(notifier.OrderClaimFirst, 0)})
	return nodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).AsNode(t, filepath.Join(deploy, "redis.conf")))
}

func runToExit(bin, dir string, args ...string) (stdout, stderr string, code int) {
	var out, errs strings.Builder
	cmd := exec.Command(bin, append(args, "-config", filepath.Join(dir, configName))...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.Env = append(cmd.Environ(), listenVariable+"=127.0.0.1:0", testkit.AllowKeyless)
	_ = cmd.Run() // the exit code is in ProcessState
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// Two concurrent migrate commands both succeed, and apply each migration once. Before that, a node refuses to
// start.
func TestMigrate_TwoProcessesAtOnce(t *testing.T) {
	t.Parallel()
	bin, dir := testkit.Binary(t), writePostgresInstallation(t)
	if _, stderr, code := runToExit(bin, dir, "serve"); code != 1 || !strings.HasSuffix(stderr, "run \"notifier migrate\"\n") {
		t.Errorf("serve on an empty database: got exit code %d, %q; want 1, and what to run", code, stderr)
	}
	migrations, err := filepath.Glob("../../internal/storage/postgres/schema/*.sql")
	if err != nil || len(migrations) == 0 {
		t.Fatalf("got %d migrations, %v", len(migrations), err)
	}
	var printed [2]string
	var both sync.WaitGroup
	for i := range printed {
		both.Go(func() {
			stdout, stderr, code := runToExit(bin, dir, "migrate")
			if code != 0 {
				t.Errorf("migrate: got exit code %d, %s", code, stderr)
			}
			printed[i] = stdout
		})
	}
	both.Wait()
	for _, m := range migrations {
		line := "applied schema/" + filepath.Base(m) + "\n"
		if n := strings.Count(printed[0]+printed[1], line); n != 1 {
			t.Errorf("%q is printed %d times, want once:\n%s\n%s", line, n, printed[0], printed[1])
		}
	}
	if stdout, stderr, code := runToExit(bin, dir, "migrate"); code != 0 || !strings.HasPrefix(stdout, "nothing to do") {
		t.Errorf("migrate again: got exit code %d, %q, %s; want nothing to do", code, stdout, stderr)
	}
}

// Two nodes that start at once with -migrate on an empty database both come up.
func TestServe_TwoMigrateAtOnce(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	bin, dir := testkit.Binary(t), writePostgresInstallation(t)
	var both sync.WaitGroup
	nodes := [2]*server{}
	for i := range nodes {
		nodes[i] = newServer(t, bin, dir)
		nodes[i].args = []string{"-migrate"}
		both.Go(nodes[i].start)
	}
	both.Wait()
	if t.Failed() {
		return
	}
	m := message{Key: "k", Type: "note", Recipient: "u", To: addressesFor(nil, "apns", 1), Data: map[string]string{"text": "hello"}}
	var ids [2]string
	for i, s := range nodes {
		id, err := s.send(m)
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = id
	}
	if ids[0] != ids[1] {
		t.Errorf("got %v, want one notification from both nodes", ids)
	}
	if n := nodes[1].awaitFinished(ids[:1])[0]; n.State != notifier.StateSent {
		t.Errorf("got %s, want sent", n.State)
	}
}

// Starting one node with -restored pauses claim_first on all nodes until an operator resumes it.
func TestServe_RestoredKeepsClaimFirstPaused(t *testing.T) {
	t.Parallel()
	bin, dir := testkit.Binary(t), writePostgresInstallation(t)
	told, neighbour := newServer(t, bin, dir), newServer(t, bin, dir)
	told.args = []string{"-migrate", "-restored"}
	told.start()
	told.kill()
	told.start() // must not create a second pause
	neighbour.start()

	pauses := cliFor(t, neighbour).mustRun("pauses")
	if strings.Count(pauses, "\n") != 1 || !strings.Contains(pauses, "-restored") {
		t.Fatalf("the pauses in force are %q, want one that -restored placed", pauses)
	}
	send := func(key, typ string, n int) string {
		id, err := neighbour.send(message{Key: key, Type: typ, Recipient: "u", To: addressesFor(nil, "apns", n), Data: map[string]string{"text": "hello"}})
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	note, digest := send("n", "note", 1), send("d", "digest", 2)
	if n := neighbour.awaitFinished([]string{note})[0]; n.State != notifier.StateSent {
		t.Errorf("send-first: got %s, want sent", n.State)
	}
	held := awaitPausedOrEnded(neighbour, digest)
	if held.State != notifier.StatePending || held.Deliveries[0].Reason != notifier.ReasonPaused || len(held.Deliveries[0].Attempts) != 0 {
		t.Errorf("claim-first: got %s %s with %d attempts, want it paused and not tried", held.State, held.Deliveries[0].Reason, len(held.Deliveries[0].Attempts))
	}
	(&cluster{nodes: []*server{told, neighbour}}).awaitDegraded(t, string(notifier.PauseRewound))
	cliFor(t, neighbour).mustRun("resume", strings.Fields(pauses)[0], "-why", "looked at")
	if n := told.awaitFinished([]string{digest})[0]; n.State != notifier.StateSent {
		t.Errorf("claim-first after it was resumed: got %s, want sent", n.State)
	}
}

// awaitPausedOrEnded returns a notification once it is paused or has finished.
func awaitPausedOrEnded(s *server, id string) (n notifier.Notification) {
	testkit.Within(testkit.Timeout, func() (ok bool) {
		n, ok = s.getNotification(id)
		return ok && (n.State != notifier.StatePending || n.Deliveries[0].Reason == notifier.ReasonPaused)
	})
	return n
}
