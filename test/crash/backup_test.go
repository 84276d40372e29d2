package crash

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// expectExit runs a command with the configuration in dir, checks its exit code and output, and returns its stdout.
func expectExit(t *testing.T, dir string, wantCode int, wantText string, args ...string) string {
	t.Helper()
	stdout, stderr, code := e2e.RunToExit(testkit.Binary(t), dir, args...)
	if code != wantCode || !strings.Contains(stdout+stderr, wantText) {
		t.Fatalf("%v: got exit code %d, want %d and %q\n%.2000s%s", args, code, wantCode, wantText, stdout, stderr)
	}
	return stdout
}

// expectEachSentOnce checks that the provider got one webhook for each recipient number below n, and nothing else.
func expectEachSentOnce(t *testing.T, sim *simulate.Server, n int) {
	t.Helper()
	for i := range n {
		if got := e2e.EffectsOf(sim, map[string]bool{e2e.AddressOf(sim, "webhook", i): true}); len(got) != 1 {
			t.Errorf("message %d was sent %d times, want once", i, len(got))
		}
	}
	if got := len(sim.Effects()); got != n {
		t.Errorf("the provider got %d messages, want %d", got, n)
	}
}

// activePauses returns the IDs of a server's active pauses.
func activePauses(t *testing.T, s *e2e.Server) (ids []string) {
	t.Helper()
	for _, p := range (&e2e.Cluster{Nodes: []*e2e.Server{s}}).ListPauses(t) {
		ids = append(ids, p.ID)
	}
	return ids
}

// A server on a backup does not repeat the claim_first messages that were sent after the backup.
func TestBackup_CopyProtectsItself(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	policies := map[string]string{"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}
	live := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, policies))
	toFile, toStdout := e2e.NewServer(t, live.Bin, e2e.WriteInstallation(t, sim, 0, policies)), e2e.NewServer(t, live.Bin, e2e.WriteInstallation(t, sim, 0, policies))
	expectExit(t, live.Dir, 1, "no such file", "backup", toFile.LedgerPath())
	if left, _ := filepath.Glob(toFile.LedgerPath() + "*"); len(left) > 0 {
		t.Errorf("a failed backup left %v", left)
	}
	live.Start()
	e2e.CLIFor(t, live).MustRun("pause", "-type", "once")
	var ids []string
	for i := range 10 {
		ids = append(ids, live.MustSend(e2e.MessageTo(sim, "once", "webhook", i), false))
	}

	expectExit(t, live.Dir, 0, "backed up", "backup", toFile.LedgerPath())
	expectExit(t, live.Dir, 1, "already exists", "backup", live.LedgerPath())
	if info, err := os.Stat(toFile.LedgerPath()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v; want a private file", info, err)
	}
	stream := expectExit(t, live.Dir, 0, "SQLite format 3", "backup", "-")
	testkit.WriteFiles(t, toStdout.Dir, map[string]string{"notifier.db": stream[:len(stream)/2]})
	expectExit(t, toStdout.Dir, 1, "malformed", "serve")
	testkit.WriteFiles(t, toStdout.Dir, map[string]string{"notifier.db": stream})

	held := activePauses(t, live)[0]
	e2e.CLIFor(t, live).MustRun("resume", held)
	live.AwaitFinished(ids)
	live.Kill()
	live.Start()
	if got := activePauses(t, live); len(got) != 0 {
		t.Errorf("the original has the pauses %v, want none", got)
	}

	for _, restored := range []*e2e.Server{toFile, toStdout} {
		restored.Start()
		restored.Kill()
		restored.Start()
		e2e.CLIFor(t, restored).MustRun("resume", held)
		(&e2e.Cluster{Nodes: []*e2e.Server{restored}}).AwaitDegraded(t, string(notifier.PauseRewound))
		for _, id := range append(ids, restored.MustSend(e2e.MessageTo(sim, "once", "webhook", 99), false)) {
			if n := awaitPausedOrEnded(restored, id); n.State != notifier.StatePending {
				t.Errorf("got %s, want it paused", n.State)
			}
		}
		pauses := activePauses(t, restored)
		if len(pauses) != 1 || !strings.Contains(restored.ReadLog(), "all claim_first types are paused") {
			t.Fatalf("got the pauses %v, want one, and a warning", pauses)
		}
		e2e.CLIFor(t, restored).MustRun("cancel", "-type", "once", "-yes")
		e2e.CLIFor(t, restored).MustRun("resume", pauses[0])
		restored.Stop()
		l, err := sqlite.Open(t.Context(), restored.LedgerPath())
		if err != nil {
			t.Fatal(err)
		}
		if pauses, err := l.Pauses(t.Context()); err != nil || len(pauses) != 0 || l.Check(t.Context()) != nil {
			t.Errorf("after resuming, got the pauses %v, %v, and the violations %v", pauses, err, l.Check(t.Context()))
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
	expectEachSentOnce(t, sim, len(ids))
}

func TestServe_RestoredTokenPausesOnce(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
			if ledger == "postgres" {
				dir = e2e.NodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
			}
			s := e2e.NewServer(t, testkit.Binary(t), dir)
			restart := func(token string, want int) []string {
				t.Helper()
				s.Kill()
				s.Args = []string{"-migrate", "-restored-token", token}
				s.Start()
				pauses := activePauses(t, s)
				if len(pauses) != want {
					t.Fatalf("with the token %q, got the pauses %v, want %d", token, pauses, want)
				}
				return pauses
			}
			restart("", 0)
			restart("monday", 1)
			id := s.MustSend(e2e.MessageTo(sim, "once", "webhook", 0), false)
			awaitPausedOrEnded(s, id)
			expectEachSentOnce(t, sim, 0)
			pause := restart("monday", 1)[0]
			e2e.CLIFor(t, s).MustRun("resume", pause)
			s.AwaitFinished([]string{id})
			restart("monday", 0)
			restart("tuesday", 1)
			expectEachSentOnce(t, sim, 1)
		})
	}
}

// No command accepts a backup that is empty, truncated or damaged, or changes it so that the next one would.
func TestBackup_DamagedFilesAreRejected(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	policies := map[string]string{"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}
	live := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, policies))
	// This is what an interrupted first start leaves.
	testkit.WriteFiles(t, live.Dir, map[string]string{"notifier.db": "", "notifier.db.new": ""})
	live.Start()
	live.AwaitFinished([]string{live.MustSend(e2e.MessageTo(sim, "once", "webhook", 0), false)})
	backup := expectExit(t, live.Dir, 0, "SQLite format 3", "backup", "-")
	withoutLog, err := os.ReadFile(live.LedgerPath())
	if err != nil {
		t.Fatal(err)
	}
	live.Stop()
	if _, err := os.Stat(live.LedgerPath() + ".new"); err == nil {
		t.Error("the marker of a new ledger remains after the first start")
	}
	unmarked, err := os.ReadFile(live.LedgerPath())
	if err != nil {
		t.Fatal(err)
	}
	const page = 4096
	postgres := e2e.NodeFolder(t, live.Dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
	for name, tc := range map[string]struct{ content, want string }{
		"empty":                      {"", "is empty"},
		"a copy without its log":     {string(withoutLog), "lacks its write-ahead log"},
		"one byte":                   {backup[:1], "truncated"},
		"without its last bytes":     {backup[:len(backup)-3000], "truncated"},
		"without its last page":      {backup[:len(backup)-page], "truncated"},
		"with zeroed pages":          {backup[:2*page] + strings.Repeat("\x00", 8*page) + backup[10*page:], "malformed"},
		"a copy without a last byte": {string(unmarked[:len(unmarked)-1]), "truncated"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := e2e.WriteInstallation(t, sim, 0, policies)
			testkit.WriteFiles(t, dir, map[string]string{"notifier.db": tc.content})
			expectExit(t, dir, 1, tc.want, "backup", "-")
			expectExit(t, postgres, 1, tc.want, "migrate", "-from", "sqlite:"+filepath.Join(dir, "notifier.db"))
			for range 2 {
				expectExit(t, dir, 1, tc.want, "serve")
			}
		})
	}
	// Only a backup can simply be replaced with another.
	testkit.WriteFiles(t, live.Dir, map[string]string{"notifier.db": backup[:len(backup)-page]})
	expectExit(t, live.Dir, 1, "restore another backup", "serve")
	testkit.WriteFiles(t, live.Dir, map[string]string{"notifier.db": string(unmarked[:len(unmarked)-1])})
	expectExit(t, live.Dir, 1, "keep this ledger", "serve")
	expectExit(t, live.Dir, 1, "keep this ledger", "backup", "-")

	testkit.WriteFiles(t, live.Dir, map[string]string{"notifier.db": backup, "notifier.db-wal": "of the previous ledger"})
	expectExit(t, live.Dir, 1, "previous ledger", "serve")
}

// A ledger that is restored while an earlier restore's pause is active gets a second pause, which holds the send_first
// messages that were accepted in between. The first hop of a held route is not given up.
func TestServe_EachRestoreHoldsItsMessages(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"routed": "order: send_first\ndata: {text: {required: true}}\nexpires_after: 1h\nroute: first\n" +
				"channels: [{channel: webhook, template: note, give_up_after: 5s}, {channel: apns, template: note}]\n"})
			if ledger == "postgres" {
				dir = e2e.NodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
			}
			s := e2e.NewServer(t, testkit.Binary(t), dir)
			s.Args = []string{"-migrate", "-restored"}
			s.Start()
			e2e.CLIFor(t, s).MustRun("pause", "-type", "routed")
			earlier := activePauses(t, s)
			m := e2e.MessageTo(sim, "routed", "webhook", 0)
			m.To["apns"] = e2e.AddressesFor(sim, "apns", 1)["apns"]
			id := s.MustSend(m, false)
			for range 2 { // the second start finds a pause that holds everything
				s.Stop()
				s.Start()
			}
			if list := e2e.CLIFor(t, s).MustRun("pauses"); len(activePauses(t, s)) != 3 || strings.Count(list, "newest notification, at 20") != 1 {
				t.Fatalf("got the pauses:\n%swant one more, with the time of the notification", list)
			}
			for _, pause := range earlier {
				e2e.CLIFor(t, s).MustRun("resume", pause)
			}
			<-time.After(8 * time.Second) // outlast give_up_after
			expectEachSentOnce(t, sim, 0)
			e2e.CLIFor(t, s).MustRun("resume", activePauses(t, s)[0])
			s.AwaitFinished([]string{id})
			expectEachSentOnce(t, sim, 1)
		})
	}
}
