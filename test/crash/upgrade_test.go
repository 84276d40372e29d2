//go:build compat

package crash

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The procedure in docs/operations/upgrade.md, on three busy nodes, delivers every message exactly once.
func TestUpgrade_UnderLoad(t *testing.T) {
	u := startPreviousRelease(t, 1)
	// Nodes apply another node's pause after a delay, so only one node runs while the messages are being held.
	held := []heldMessage{
		holdMessage(t, u.Nodes[0], u.message("routed", 1, 0)),
		holdMessage(t, u.Nodes[0], u.message("tenant_capped", 2, 1)),
	}
	u.addNode(u.previous)
	u.addNode(u.previous)
	f := u.startLoad()
	u.awaitTraffic(f)
	if _, stderr, code := e2e.RunToExit(u.current, u.ownerDir, "migrate"); code != 75 || !strings.Contains(stderr, "stop all nodes") {
		t.Fatalf("migrate while nodes run: got exit code %d, want 75 and the advice to stop them\n%s", code, stderr)
	}
	u.awaitTraffic(f)

	// The clients retry throughout.
	for _, s := range u.Nodes {
		s.Stop()
	}
	u.migrate()
	for _, s := range u.Nodes {
		u.startCurrent(s)
	}
	var ids []string
	for _, m := range held {
		m.replay(t, u.Nodes[0])
		m.resume(t, u.Nodes[0])
		ids = append(ids, m.id)
	}
	for i, s := range u.Nodes {
		ids = append(ids, u.sendFeatures(s, 10*(i+1))...)
	}
	u.awaitTraffic(f)
	u.checkSentOnce(f, ids)
}

// A killed migration leaves a ledger in one of the two formats, which the next run completes.
func TestUpgrade_MigrationKilledAtRandom(t *testing.T) {
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			u, s := startOneNode(t, ledger)
			customers := e2e.SMSCustomers{T: t, Sim: u.sim}
			s.Stop()
			customers.Install(s)
			s.Start()
			customers.Reply(s, 1, "STOP", "")
			// Converting these takes long enough for a kill to arrive.
			var list strings.Builder
			for n := range 20_000 {
				list.WriteString(customers.Number(100+n) + "\n")
			}
			testkit.WriteFiles(t, s.Dir, map[string]string{"list.txt": list.String()})
			s.WantCommand(t, 0, "", "suppress", "-file", filepath.Join(s.Dir, "list.txt"), "-cause", "stop")
			held := holdMessage(t, s, u.message("claim_first", 1, 0))
			s.Stop()

			seed := uint64(time.Now().UnixNano())
			t.Logf("seed %d", seed)
			random := rand.New(rand.NewPCG(seed, 0))
			command := map[string]string{"sqlite": "serve", "postgres": "migrate"}[ledger]
			if !killMigration(t, u.current, s.Dir, command, 2+random.IntN(3), 0) {
				t.Fatal("the migration ended before the first kill")
			}
			// The previous release still runs, and its changes are converted too.
			s.Start()
			customers.Reply(s, 2, "STOP", "")
			s.Stop()
			for steps := 1; killMigration(t, u.current, s.Dir, command, steps, time.Duration(random.IntN(30))*time.Millisecond); {
				steps += 1 + random.IntN(2)
			}
			s.Bin = u.current
			s.Start()
			held.replay(t, s)
			held.resume(t, s)
			for customer, want := range map[int]bool{1: false, 2: false, 3: true, 100: false, 20_099: false} {
				customers.WantSMS(customer, want, s)
			}
			if got := len(u.sim.Effects()); got != 2 {
				t.Errorf("got %d provider requests, want 2", got)
			}
		})
	}
}

// A node of the previous release that was frozen during the migration sends nothing, and acknowledges no STOP.
func TestUpgrade_ForgottenNode(t *testing.T) {
	u, old := startOneNode(t, "postgres")
	customers := e2e.SMSCustomers{T: t, Sim: u.sim}
	old.Stop()
	customers.Install(old)
	old.Start()
	customers.Reply(old, 1, "STOP", "")
	var ids []string
	due := time.Now().Add(5 * time.Second)
	for customer := range 2 {
		m := e2e.Message{Key: fmt.Sprint(customer), Type: "text", Recipient: "u", To: e2e.AddressesFor(u.sim, "sms", customer), SendAt: due}
		ids = append(ids, old.MustSend(m, false))
	}
	// A node that is frozen inside a transaction would delay the migration instead.
	const inTransaction = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
		AND backend_type = 'client backend' AND xact_start IS NOT NULL`
	testkit.Eventually(t, "the node is frozen between two transactions", func() bool {
		u.RequireNoError(old.Cmd.Process.Signal(syscall.SIGCONT))
		u.RequireNoError(old.Cmd.Process.Signal(syscall.SIGSTOP))
		return e2e.QueryNumber(t, u.Database, inTransaction) == 0
	})
	u.migrate()
	u.RequireNoError(old.Cmd.Process.Signal(syscall.SIGCONT))

	for time.Until(due.Add(3*time.Second)) > 0 {
		if id, status, err := old.Post(u.message("claim_first", 5, 0)); err == nil {
			t.Fatalf("the forgotten node accepted %s with status %d", id, status)
		}
		time.Sleep(200 * time.Millisecond)
	}
	if customers.PostReply("", old, 2, "STOP", "") == nil {
		t.Error("the forgotten node acknowledged a STOP")
	}
	if sent := u.sim.Effects(); len(sent) > 0 {
		t.Fatalf("the forgotten node sent %+v", sent)
	}
	old.Kill()
	wantRejectedLedger(t, u.previous, old.Dir, "serve", "migrate")

	old.Bin = u.current
	old.Start()
	if got := old.AwaitFinished(ids); got[0].State != notifier.StateSent || got[1].State != notifier.StateSuppressed {
		t.Errorf("got %s and %s, want sent and suppressed", got[0].State, got[1].State)
	}
}

// The server migrates a SQLite ledger that the previous release was killed on, without a pause. That release then rejects it.
func TestUpgrade_SQLiteAfterAKill(t *testing.T) {
	u, s := startOneNode(t, "sqlite")
	s.AwaitFinished([]string{s.MustSend(u.message("claim_first", 1, 0), false)})
	s.Kill()
	s.Bin = u.current
	s.Start()
	if pauses := activePauses(t, s); len(pauses) != 0 {
		t.Fatalf("got the pauses %v, want none", pauses)
	}
	s.AwaitFinished([]string{s.MustSend(u.message("claim_first", 2, 0), false)})
	s.Stop()
	wantRejectedLedger(t, u.previous, s.Dir, "serve")
	if got := len(u.sim.Effects()); got != 2 {
		t.Errorf("got %d provider requests, want 2", got)
	}
}

// wantRejectedLedger checks that bin runs none of the commands on the ledger of a configuration.
func wantRejectedLedger(t *testing.T, bin, dir string, commands ...string) {
	t.Helper()
	for _, command := range commands {
		if _, stderr, code := e2e.RunToExit(bin, dir, command); code != 1 || !strings.Contains(stderr, "version") {
			t.Errorf("%s: got exit code %d, want 1 and an error about the version\n%s", command, code, stderr)
		}
	}
}

// killMigration runs a command that migrates, and kills it after a delay once it has reported a number of steps. It returns
// false if the migration had ended before.
func killMigration(t *testing.T, bin, dir, command string, steps int, delay time.Duration) (interrupted bool) {
	t.Helper()
	cmd := exec.Command(bin, command, "-config", filepath.Join(dir, e2e.ConfigName))
	cmd.Env = append(os.Environ(), e2e.ListenVariable+"=127.0.0.1:0", testkit.AllowKeyless)
	stderr, err := cmd.StderrPipe()
	e2e.RequireNoError(t, err)
	e2e.RequireNoError(t, servertest.Start(cmd))
	lines := bufio.NewScanner(stderr)
	for steps > 0 && lines.Scan() && !strings.Contains(lines.Text(), "worker started") {
		if strings.Contains(lines.Text(), "migrat") {
			steps--
		}
	}
	time.Sleep(delay)
	_ = cmd.Process.Kill() // it may have exited
	t.Logf("%v, %s after %q", cmd.Wait(), delay, lines.Text())
	return steps == 0
}
