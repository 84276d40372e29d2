package crash

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// journalLayout names the stores of a journalSite, and the way in which its ledger goes back.
type journalLayout string

const (
	// withSQLite is one node, whose ledger is replaced by "notifier restore".
	withSQLite journalLayout = "sqlite"
	// withPostgres is two nodes, which move to a database that "notifier restore" has loaded.
	withPostgres journalLayout = "postgres"
	// withRedisCluster is like withPostgres.
	withRedisCluster journalLayout = "redis cluster"
	// withFailover is two nodes, which keep running while a lagging standby is promoted.
	withFailover journalLayout = "failover"
)

// journalSite is an installation whose ledger can go back to a backup. Its nodes have the shipped Redis ACL.
//
// The types "once" and "held" are claim_first, and "again" is send_first. "routed" is a claim_first route from push to
// email.
type journalSite struct {
	*e2e.Cluster
	t      *testing.T
	layout journalLayout
	sim    *simulate.Server
	faults string
	// redis holds every Redis server.
	redis            []*servertest.Redis
	primary, standby *servertest.Postgres
	backup           string
}

func newJournalSite(t *testing.T, layout journalLayout) *journalSite {
	t.Helper()
	s := &journalSite{t: t, layout: layout, sim: e2e.StartProviders(t), faults: t.TempDir()}
	// The lease is how long a killed node holds up its deliveries. The timeouts must suit a busy machine.
	common := e2e.OutlastKills(e2e.QuickRetries, 12) + "lease: 15s\ncaps: [{name: hourly, per: [recipient], limit: 20, window: 1h, then: suppress}]\n"
	const webhook = "channels: [{channel: webhook, template: note, send_timeout: 15s}]\n"
	dir := e2e.WriteInstallation(t, s.sim, 0, map[string]string{
		"once":  common + "order: claim_first\n" + webhook,
		"held":  common + "order: claim_first\n" + webhook,
		"again": common + "order: send_first\n" + webhook,
		"routed": common + "order: claim_first\nroute: first\nchannels:\n" +
			"  - {channel: apns, template: note, send_timeout: 15s, give_up_after: 5m}\n  - {channel: email, template: note, send_timeout: 15s}\n",
	})
	bin, env := testkit.Binary(t, "faultpoint"), "NOTIFIER_FAULT_DIR="+s.faults
	if layout == withSQLite {
		s.Cluster = &e2e.Cluster{T: t, Nodes: []*e2e.Server{e2e.NewServer(t, bin, dir, env)}}
		s.Nodes[0].Start()
		return s
	}
	claims := s.startRedis()
	if layout == withFailover {
		s.primary = servertest.NewPostgres(t)
		migrateAndCreateNodeRole(t, s.primary.URL())
		s.standby = e2e.StartStandby(t, s.primary, "async")
		ledger := fmt.Sprintf("postgres://node@%s,%s/postgres?sslmode=disable", s.standby.Addr(), s.primary.Addr())
		s.Cluster = e2e.NewCluster(t, bin, dir, 2, s.primary.URL(), ledger, claims, env)
		return s
	}
	database := e2e.LedgerDatabase(t)
	s.Cluster = e2e.NewCluster(t, bin, dir, 2, database, database, claims, env)
	return s
}

// startRedis returns the nodes' URL.
func (s *journalSite) startRedis() string {
	const conf = "../../deploy/redis.conf"
	if s.layout == withRedisCluster {
		cluster := servertest.NewRedisCluster(s.t)
		s.redis = cluster.Nodes()
		return cluster.AsNode(s.t, conf)
	}
	s.redis = []*servertest.Redis{servertest.NewRedis(s.t)}
	return s.redis[0].AsNode(s.t, conf)
}

// run runs a client command, which must succeed.
func (s *journalSite) run(args ...string) string {
	s.t.Helper()
	return s.Nodes[0].WantCommand(s.t, 0, "", args...)
}

func (s *journalSite) backUp() {
	s.t.Helper()
	if s.layout == withFailover {
		awaitReplication(s.t, s.primary)
		_ = s.standby.Kill() // servertest fails the test on errors
		return
	}
	s.backup = filepath.Join(s.t.TempDir(), "backup")
	expectExit(s.t, s.Nodes[0].Dir, 0, "backed up", "backup", s.backup)
}

// restore returns the ledger to the backup, and waits for the report. The tombstones have expired by then.
func (s *journalSite) restore(flags ...string) notifier.Pause {
	s.t.Helper()
	if s.layout == withFailover {
		_ = s.primary.Kill()
		expireTombstones(s.t, s.redis...)
		_ = s.standby.Restart()
		e2e.Promote(s.t, s.standby)
		s.Database = s.standby.URL()
		return s.awaitReport()
	}
	s.EachNode((*e2e.Server).Kill)
	expireTombstones(s.t, s.redis...)
	if s.layout != withSQLite {
		empty := servertest.SharedPostgres(s.t).Database(s.t)
		for _, node := range s.Nodes {
			e2e.ReplaceInConfig(s.t, node.Dir, s.Database, empty)
		}
		s.Database = empty
	}
	expectExit(s.t, s.Nodes[0].Dir, 0, "", append([]string{"restore", s.backup}, flags...)...)
	s.EachNode((*e2e.Server).Start)
	return s.awaitReport()
}

// awaitReport returns the ledger_rewound pause, once it has a report.
func (s *journalSite) awaitReport() (found notifier.Pause) {
	s.t.Helper()
	s.AwaitDegraded(s.t, string(notifier.PauseRewound))
	testkit.Eventually(s.t, "the pause has a report", func() bool {
		pauses := s.ListPauses(s.t)
		i := slices.IndexFunc(pauses, func(p notifier.Pause) bool { return p.Report != "" })
		if i >= 0 {
			found = pauses[i]
		}
		return i >= 0
	})
	return found
}

// submit sends messages to the nodes in turn, and returns their IDs.
func (s *journalSite) submit(messages ...e2e.Message) (ids []string) {
	s.t.Helper()
	for i, m := range messages {
		ids = append(ids, s.Nodes[i%len(s.Nodes)].MustSend(m, false))
	}
	return ids
}

// sendAndAwait submits messages, and waits until they have finished.
func (s *journalSite) sendAndAwait(messages ...e2e.Message) []notifier.Notification {
	s.t.Helper()
	return s.Nodes[0].AwaitFinished(s.submit(messages...))
}

// webhooks returns messages of a type for the recipients numbered from first to before end.
func (s *journalSite) webhooks(typ string, first, end int) (messages []e2e.Message) {
	for n := first; n < end; n++ {
		messages = append(messages, e2e.MessageTo(s.sim, typ, "webhook", n))
	}
	return messages
}

// wantCopies checks how often each message has arrived.
func (s *journalSite) wantCopies(what string, want int, messages ...e2e.Message) {
	s.t.Helper()
	for _, m := range messages {
		if got := s.countCopies(m); got != want {
			s.t.Errorf("%s: %s arrived %d times, want %d", what, m.Key, got, want)
		}
	}
}

func (s *journalSite) countCopies(m e2e.Message) int {
	return e2e.CountEffects(e2e.EffectsOf(s.sim, m.Addresses()))
}

// journalFiles returns the files of a SQLite ledger's journal whose names match a pattern.
func (s *journalSite) journalFiles(pattern string) []string {
	s.t.Helper()
	names, err := filepath.Glob(filepath.Join(s.Nodes[0].Dir, "notifier.journal", "*", pattern))
	if len(names) == 0 {
		s.t.Fatalf("no file of the journal matches %s: %v", pattern, err)
	}
	return names
}

// deleteJournal deletes the journal, whether or not the nodes are running.
func (s *journalSite) deleteJournal() {
	s.t.Helper()
	if s.layout == withSQLite {
		s.RequireNoError(os.RemoveAll(filepath.Join(s.Nodes[0].Dir, "notifier.journal")))
	}
	deleteRedisJournal(s.t, s.redis...)
}

func deleteRedisJournal(t *testing.T, servers ...*servertest.Redis) {
	t.Helper()
	for _, r := range servers {
		keys, err := r.Client().Keys(t.Context(), "*}:journal*").Result()
		e2e.RequireNoError(t, err)
		if len(keys) > 0 {
			e2e.RequireNoError(t, r.Client().Del(t.Context(), keys...).Err())
		}
	}
}

// allowStreams changes whether the user of Redis.AsNode has the commands that the ACL of 0.22.0 lacks.
func allowStreams(t *testing.T, r *servertest.Redis, allow bool) {
	t.Helper()
	rule := "-@stream"
	if allow {
		rule = "+@stream"
	}
	e2e.RequireNoError(t, r.Client().Do(t.Context(), "acl", "setuser", "node", rule).Err())
}
