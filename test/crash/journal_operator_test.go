package crash

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A SQLite ledger is replaced by an older file, and nobody tells the server.
func TestJournal_DetectsAnOlderFile(t *testing.T) {
	t.Parallel()
	s := newJournalSite(t, withSQLite)
	node := s.Nodes[0]
	node.Stop()
	older, err := os.ReadFile(node.LedgerPath())
	s.RequireNoError(err)
	node.Start()
	messages := s.webhooks("once", 0, 3)
	s.sendAndAwait(messages...)
	node.Stop()

	testkit.WriteFiles(t, node.Dir, map[string]string{"notifier.db": string(older)})
	node.Start()
	pause := s.awaitReport()
	if !strings.Contains(pause.Report, "3 sends") {
		t.Errorf("got the report %q, want 3 sends", pause.Report)
	}
	s.run("resume", pause.ID)
	s.sendAndAwait(messages...)
	s.wantCopies("submitted again", 1, messages...)
	node.Kill()
	node.Start()
	s.AwaitPauses(t, 0)
}

// An export names the gap only if its range overlaps it.
func TestJournal_ExportWarnsOfTheGap(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newJournalSite(t, withSQLite)
	s.backUp()
	s.sendAndAwait(s.webhooks("once", 0, 1)...)
	s.run("resume", s.restore().ID)
	for since, want := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		from := time.Now().Add(since)
		_, stderr, code := s.Nodes[0].Command(t, "export", "-since", from.Format(time.RFC3339), "-until", from.Add(2*time.Hour).Format(time.RFC3339))
		if got := strings.Contains(stderr, "restore"); code != 0 || got != want {
			t.Errorf("from %v: got exit code %d and %q, want a warning: %t", since, code, stderr, want)
		}
	}
}

// startStaging starts a node on a copy of the backup, with production's Redis.
func (s *journalSite) startStaging() *journalSite {
	t := s.t
	t.Helper()
	node := e2e.NewServer(t, s.Nodes[0].Bin, t.TempDir())
	s.RequireNoError(os.CopyFS(node.Dir, os.DirFS(s.Nodes[0].Dir)))
	e2e.ReplaceInConfig(t, node.Dir, s.Database, servertest.SharedPostgres(t).Database(t))
	expectExit(t, node.Dir, 0, "", "restore", s.backup)
	node.Start()
	return &journalSite{Cluster: &e2e.Cluster{T: t, Nodes: []*e2e.Server{node}}, t: t}
}

// Staging and production are restored from the same dump. Neither skips a message because the other has sent it.
func TestJournal_CopiesOfOneDumpAreIsolated(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newJournalSite(t, withPostgres)
	s.backUp()
	staging := s.startStaging()
	s.restore()
	message := s.webhooks("again", 0, 1)[0]
	staging.sendAndAwait(message)
	s.sendAndAwait(message)
	s.wantCopies("sent by both copies", 2, message)
}

// A staging copy is resumed by force while production runs. Its cancellation must not reach production's next restore.
func TestJournal_ForcedCopyLeavesTheJournal(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newJournalSite(t, withPostgres)
	hold := s.PauseType(t, "held")
	s.AwaitPauses(t, 1)
	messages := s.webhooks("held", 0, 2)
	ids := s.submit(messages...)
	s.backUp()

	copied := s.startStaging()
	staging := copied.Nodes[0]
	pause := copied.awaitReport()
	copied.run("cancel", "-key", messages[0].Key)
	staging.WantCommand(t, 1, "-force", "resume", pause.ID)
	copied.run("resume", pause.ID, "-force")
	copied.run("cancel", "-key", messages[1].Key)
	staging.Stop()

	s.run("resume", s.restore().ID, "-force")
	s.ResumePause(t, hold)
	s.Nodes[0].AwaitFinished(ids)
	s.wantCopies("cancelled only on staging", 1, messages...)
}

// During an outage of the ledger, a node stays routable for opt-outs, but is reported as not ready.
func TestJournal_OutageKeepsANodeRoutable(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	sim, database := e2e.StartProviders(t), e2e.LedgerDatabase(t)
	proxy := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
	dir, redis := e2e.WriteInstallation(t, sim, 0, map[string]string{"once": e2e.QuickPolicy("claim_first", 0)}), servertest.NewRedis(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, proxy.URL(database), redis.AsNode(t, "../../deploy/redis.conf"))
	node := c.Nodes[0]
	c.RequireNoError(proxy.Refuse(true))
	proxy.Cut()
	c.AwaitDegraded(t, "ledger_unavailable")
	if code, _ := node.ReadStatus(""); code != http.StatusFailedDependency || node.Metric("notifier_ready") != 0 {
		t.Errorf("got %d from /statusz, and notifier_ready %v; want 424 and 0", code, node.Metric("notifier_ready"))
	}
	node.WantCommand(t, 1, "ledger", "health", "-ready")

	allowStreams(t, redis, false)
	node.AwaitReady(t, http.StatusServiceUnavailable)
	allowStreams(t, redis, true)
	c.AwaitDegraded(t, "ledger_unavailable")

	// Once another node has the ledger, the load balancer should prefer that one.
	e2e.NewServer(t, node.Bin, e2e.NodeFolder(t, dir, database, redis.URL())).Start()
	node.AwaitReady(t, http.StatusServiceUnavailable)
	c.RequireNoError(proxy.Refuse(false))
	node.AwaitReady(t, http.StatusOK)
	node.WantCommand(t, 0, "", "health", "-ready")
}
