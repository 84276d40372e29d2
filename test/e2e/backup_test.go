package e2e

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
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// expectExit runs a command with the configuration in dir, checks its exit code and output, and returns its stdout.
func expectExit(t *testing.T, dir string, wantCode int, wantText string, args ...string) string {
	t.Helper()
	stdout, stderr, code := runToExit(testkit.Binary(t), dir, args...)
	if code != wantCode || !strings.Contains(stdout+stderr, wantText) {
		t.Fatalf("%v: got exit code %d, want %d and %q\n%.2000s%s", args, code, wantCode, wantText, stdout, stderr)
	}
	return stdout
}

// expectEachSentOnce checks that the provider got one webhook for each recipient number below n, and nothing else.
func expectEachSentOnce(t *testing.T, sim *simulate.Server, n int) {
	t.Helper()
	for i := range n {
		if got := effectsOf(sim, map[string]bool{addressOf(sim, "webhook", i): true}); len(got) != 1 {
			t.Errorf("message %d was sent %d times, want once", i, len(got))
		}
	}
	if got := len(sim.Effects()); got != n {
		t.Errorf("the provider got %d messages, want %d", got, n)
	}
}

// activePauses returns the IDs of a server's active pauses.
func activePauses(t *testing.T, s *server) (ids []string) {
	t.Helper()
	for _, p := range (&cluster{nodes: []*server{s}}).listPauses(t) {
		ids = append(ids, p.ID)
	}
	return ids
}

// A server on a backup does not repeat the claim_first messages that were sent after the backup.
func TestBackup_CopyProtectsItself(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	policies := map[string]string{"once": quickPolicy(notifier.OrderClaimFirst, 0)}
	live := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, policies))
	toFile, toStdout := newServer(t, live.bin, writeInstallation(t, sim, 0, policies)), newServer(t, live.bin, writeInstallation(t, sim, 0, policies))
	expectExit(t, live.dir, 1, "no such file", "backup", toFile.ledgerPath())
	if left, _ := filepath.Glob(toFile.ledgerPath() + "*"); len(left) > 0 {
		t.Errorf("a failed backup left %v", left)
	}
	live.start()
	cliFor(t, live).mustRun("pause", "-type", "once")
	var ids []string
	for i := range 10 {
		ids = append(ids, live.mustSend(messageTo(sim, "once", "webhook", i), false))
	}

	expectExit(t, live.dir, 0, "backed up", "backup", toFile.ledgerPath())
	expectExit(t, live.dir, 1, "already exists", "backup", live.ledgerPath())
	if info, err := os.Stat(toFile.ledgerPath()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v; want a private file", info, err)
	}
	stream := expectExit(t, live.dir, 0, "SQLite format 3", "backup", "-")
	testkit.WriteFiles(t, toStdout.dir, map[string]string{"notifier.db": stream[:len(stream)/2]})
	expectExit(t, toStdout.dir, 1, "malformed", "serve")
	testkit.WriteFiles(t, toStdout.dir, map[string]string{"notifier.db": stream})

	held := activePauses(t, live)[0]
	cliFor(t, live).mustRun("resume", held)
	live.awaitFinished(ids)
	live.kill()
	live.start()
	if got := activePauses(t, live); len(got) != 0 {
		t.Errorf("the original has the pauses %v, want none", got)
	}

	for _, restored := range []*server{toFile, toStdout} {
		restored.start()
		restored.kill()
		restored.start()
		cliFor(t, restored).mustRun("resume", held)
		(&cluster{nodes: []*server{restored}}).awaitDegraded(t, string(notifier.PauseRewound))
		for _, id := range append(ids, restored.mustSend(messageTo(sim, "once", "webhook", 99), false)) {
			if n := awaitPausedOrEnded(restored, id); n.State != notifier.StatePending {
				t.Errorf("got %s, want it paused", n.State)
			}
		}
		pauses := activePauses(t, restored)
		if len(pauses) != 1 || !strings.Contains(restored.readLog(), "all claim_first types are paused") {
			t.Fatalf("got the pauses %v, want one, and a warning", pauses)
		}
		cliFor(t, restored).mustRun("cancel", "-type", "once", "-yes")
		cliFor(t, restored).mustRun("resume", pauses[0])
		restored.stop()
		l, err := sqlite.Open(t.Context(), restored.ledgerPath())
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
	for _, ledger := range ledgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := startProviders(t)
			dir := writeInstallation(t, sim, 0, map[string]string{"once": quickPolicy(notifier.OrderClaimFirst, 0)})
			if ledger == "postgres" {
				dir = nodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
			}
			s := newServer(t, testkit.Binary(t), dir)
			restart := func(token string, want int) []string {
				t.Helper()
				s.kill()
				s.args = []string{"-migrate", "-restored-token", token}
				s.start()
				pauses := activePauses(t, s)
				if len(pauses) != want {
					t.Fatalf("with the token %q, got the pauses %v, want %d", token, pauses, want)
				}
				return pauses
			}
			restart("", 0)
			restart("monday", 1)
			id := s.mustSend(messageTo(sim, "once", "webhook", 0), false)
			awaitPausedOrEnded(s, id)
			expectEachSentOnce(t, sim, 0)
			pause := restart("monday", 1)[0]
			cliFor(t, s).mustRun("resume", pause)
			s.awaitFinished([]string{id})
			restart("monday", 0)
			restart("tuesday", 1)
			expectEachSentOnce(t, sim, 1)
		})
	}
}

// No command accepts a backup that is empty, truncated or damaged, or changes it so that the next one would.
func TestBackup_DamagedFilesAreRejected(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	policies := map[string]string{"once": quickPolicy(notifier.OrderClaimFirst, 0)}
	live := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, policies))
	// This is what an interrupted first start leaves.
	testkit.WriteFiles(t, live.dir, map[string]string{"notifier.db": "", "notifier.db.new": ""})
	live.start()
	live.awaitFinished([]string{live.mustSend(messageTo(sim, "once", "webhook", 0), false)})
	backup := expectExit(t, live.dir, 0, "SQLite format 3", "backup", "-")
	withoutLog, err := os.ReadFile(live.ledgerPath())
	if err != nil {
		t.Fatal(err)
	}
	live.stop()
	if _, err := os.Stat(live.ledgerPath() + ".new"); err == nil {
		t.Error("the marker of a new ledger remains after the first start")
	}
	unmarked, err := os.ReadFile(live.ledgerPath())
	if err != nil {
		t.Fatal(err)
	}
	const page = 4096
	postgres := nodeFolder(t, live.dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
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
			dir := writeInstallation(t, sim, 0, policies)
			testkit.WriteFiles(t, dir, map[string]string{"notifier.db": tc.content})
			expectExit(t, dir, 1, tc.want, "backup", "-")
			expectExit(t, postgres, 1, tc.want, "migrate", "-from", "sqlite:"+filepath.Join(dir, "notifier.db"))
			for range 2 {
				expectExit(t, dir, 1, tc.want, "serve")
			}
		})
	}
	// Only a backup can simply be replaced with another.
	testkit.WriteFiles(t, live.dir, map[string]string{"notifier.db": backup[:len(backup)-page]})
	expectExit(t, live.dir, 1, "restore another backup", "serve")
	testkit.WriteFiles(t, live.dir, map[string]string{"notifier.db": string(unmarked[:len(unmarked)-1])})
	expectExit(t, live.dir, 1, "keep this ledger", "serve")
	expectExit(t, live.dir, 1, "keep this ledger", "backup", "-")

	testkit.WriteFiles(t, live.dir, map[string]string{"notifier.db": backup, "notifier.db-wal": "of the previous ledger"})
	expectExit(t, live.dir, 1, "previous ledger", "serve")
}

// A ledger that is restored while an earlier restore's pause is active gets a second pause, which holds the send_first
// messages that were accepted in between. The first hop of a held route is not given up.
func TestServe_EachRestoreHoldsItsMessages(t *testing.T) {
	t.Parallel()
	for _, ledger := range ledgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := startProviders(t)
			dir := writeInstallation(t, sim, 0, map[string]string{"routed": "order: send_first\ndata: {text: {required: true}}\nexpires_after: 1h\nroute: first\n" +
				"channels: [{channel: webhook, template: note, give_up_after: 5s}, {channel: apns, template: note}]\n"})
			if ledger == "postgres" {
				dir = nodeFolder(t, dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
			}
			s := newServer(t, testkit.Binary(t), dir)
			s.args = []string{"-migrate", "-restored"}
			s.start()
			cliFor(t, s).mustRun("pause", "-type", "routed")
			earlier := activePauses(t, s)
			m := messageTo(sim, "routed", "webhook", 0)
			m.To["apns"] = addressesFor(sim, "apns", 1)["apns"]
			id := s.mustSend(m, false)
			for range 2 { // the second start finds a pause that holds everything
				s.stop()
				s.start()
			}
			if list := cliFor(t, s).mustRun("pauses"); len(activePauses(t, s)) != 3 || strings.Count(list, "newest notification, at 20") != 1 {
				t.Fatalf("got the pauses:\n%swant one more, with the time of the notification", list)
			}
			for _, pause := range earlier {
				cliFor(t, s).mustRun("resume", pause)
			}
			<-time.After(8 * time.Second) // outlast give_up_after
			expectEachSentOnce(t, sim, 0)
			cliFor(t, s).mustRun("resume", activePauses(t, s)[0])
			s.awaitFinished([]string{id})
			expectEachSentOnce(t, sim, 1)
		})
	}
}
