package crash

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Two concurrent migrate commands both succeed, and apply each migration once. Before that, a node refuses to
// start.
func TestMigrate_TwoProcessesAtOnce(t *testing.T) {
	t.Parallel()
	bin, dir := testkit.Binary(t), e2e.WritePostgresInstallation(t)
	if _, stderr, code := e2e.RunToExit(bin, dir, "serve"); code != 1 || !strings.HasSuffix(stderr, "run \"notifier migrate\"\n") {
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
			stdout, stderr, code := e2e.RunToExit(bin, dir, "migrate")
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
	if stdout, stderr, code := e2e.RunToExit(bin, dir, "migrate"); code != 0 || !strings.HasPrefix(stdout, "nothing to do") {
		t.Errorf("migrate again: got exit code %d, %q, %s; want nothing to do", code, stdout, stderr)
	}
}

// Two nodes that start at once with -migrate on an empty database both come up.
func TestServe_TwoMigrateAtOnce(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin, dir := testkit.Binary(t), e2e.WritePostgresInstallation(t)
	var both sync.WaitGroup
	nodes := [2]*e2e.Server{}
	for i := range nodes {
		nodes[i] = e2e.NewServer(t, bin, dir)
		nodes[i].Args = []string{"-migrate"}
		both.Go(nodes[i].Start)
	}
	both.Wait()
	if t.Failed() {
		return
	}
	m := e2e.Message{Key: "k", Type: "note", Recipient: "u", To: e2e.AddressesFor(nil, "apns", 1), Data: map[string]string{"text": "hello"}}
	var ids [2]string
	for i, s := range nodes {
		id, err := s.Send(m)
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = id
	}
	if ids[0] != ids[1] {
		t.Errorf("got %v, want one notification from both nodes", ids)
	}
	if n := nodes[1].AwaitFinished(ids[:1])[0]; n.State != notifier.StateSent {
		t.Errorf("got %s, want sent", n.State)
	}
}

// Starting one node with -restored pauses claim_first on all nodes until an operator resumes it.
func TestServe_RestoredKeepsClaimFirstPaused(t *testing.T) {
	t.Parallel()
	bin, dir := testkit.Binary(t), e2e.WritePostgresInstallation(t)
	told, neighbour := e2e.NewServer(t, bin, dir), e2e.NewServer(t, bin, dir)
	told.Args = []string{"-migrate", "-restored"}
	told.Start()
	told.Kill()
	told.Start() // must not create a second pause
	neighbour.Start()

	pauses := e2e.CLIFor(t, neighbour).MustRun("pauses")
	if len(activePauses(t, neighbour)) != 1 || !strings.Contains(pauses, "-restored") {
		t.Fatalf("the pauses in force are %q, want one that -restored placed", pauses)
	}
	send := func(key, typ string, n int) string {
		id, err := neighbour.Send(e2e.Message{Key: key, Type: typ, Recipient: "u", To: e2e.AddressesFor(nil, "apns", n), Data: map[string]string{"text": "hello"}})
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	note, digest := send("n", "note", 1), send("d", "digest", 2)
	if n := neighbour.AwaitFinished([]string{note})[0]; n.State != notifier.StateSent {
		t.Errorf("send-first: got %s, want sent", n.State)
	}
	held := awaitPausedOrEnded(neighbour, digest)
	if held.State != notifier.StatePending || held.Deliveries[0].Reason != notifier.ReasonPaused || len(held.Deliveries[0].Attempts) != 0 {
		t.Errorf("claim-first: got %s %s with %d attempts, want it paused and not tried", held.State, held.Deliveries[0].Reason, len(held.Deliveries[0].Attempts))
	}
	(&e2e.Cluster{Nodes: []*e2e.Server{told, neighbour}}).AwaitDegraded(t, string(notifier.PauseRewound))
	e2e.CLIFor(t, neighbour).MustRun("resume", strings.Fields(pauses)[0], "-why", "looked at")
	if n := told.AwaitFinished([]string{digest})[0]; n.State != notifier.StateSent {
		t.Errorf("claim-first after it was resumed: got %s, want sent", n.State)
	}
}

// awaitPausedOrEnded returns a notification once it is paused or has finished.
func awaitPausedOrEnded(s *e2e.Server, id string) (n notifier.Notification) {
	testkit.Within(testkit.Timeout, func() (ok bool) {
		n, ok = s.GetNotification(id)
		return ok && (n.State != notifier.StatePending || n.Deliveries[0].Reason == notifier.ReasonPaused)
	})
	return n
}
