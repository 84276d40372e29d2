package crash

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// copySite has a production ledger, whose copies use the same Redis with the shipped ACL.
type copySite struct {
	t        *testing.T
	sim      *simulate.Server
	dir      string
	postgres *servertest.Postgres
	redis    *servertest.Redis
	claims   string
	messages int
}

func newCopySite(t *testing.T, postgres *servertest.Postgres) *copySite {
	t.Helper()
	s := &copySite{t: t, sim: e2e.StartProviders(t), postgres: postgres, redis: servertest.NewRedis(t)}
	s.claims = s.redis.AsNode(t, "../../deploy/redis.conf")
	s.dir = e2e.WriteInstallation(t, s.sim, 0, map[string]string{"note": chaosPolicy(notifier.OrderClaimFirst, "1m")})
	return s
}

func (s *copySite) start(nodes int, database string) *e2e.Cluster {
	s.t.Helper()
	return e2e.NewCluster(s.t, testkit.Binary(s.t), s.dir, nodes, database, database, s.claims)
}

// loadDump returns a new database with a dump of c's ledger.
func (s *copySite) loadDump(c *e2e.Cluster) string {
	s.t.Helper()
	dump, _ := s.postgres.Dump(c.Database) // servertest fails the test on errors
	database := s.postgres.Database(s.t)
	_ = s.postgres.LoadDump(database, dump)
	return database
}

// wantSending checks that each node of c sends a claim_first message, and that c has no pause.
func (s *copySite) wantSending(c *e2e.Cluster) {
	s.t.Helper()
	for _, node := range c.Nodes {
		s.messages++
		node.AwaitDeliveryState(node.MustSend(e2e.MessageTo(s.sim, "note", "apns", s.messages), false), notifier.StateSent)
	}
	if got := c.ListPauses(s.t); len(got) != 0 {
		s.t.Fatalf("got pauses %+v, want none", got)
	}
}

// awaitPause returns the ID of c's only pause.
func (s *copySite) awaitPause(c *e2e.Cluster) string {
	s.t.Helper()
	c.AwaitDegraded(s.t, "ledger_rewound")
	got := c.ListPauses(s.t)
	if len(got) != 1 {
		s.t.Fatalf("got pauses %+v, want one", got)
	}
	return got[0].ID
}

func (s *copySite) wantResumeRejected(c *e2e.Cluster, id string) {
	s.t.Helper()
	_, stderr, code := e2e.CLIFor(s.t, c.Nodes[0]).Run("resume", id)
	if code == 0 || !strings.Contains(stderr, "another copy of this ledger") || !strings.Contains(stderr, "-force") {
		s.t.Fatalf("resume: got exit code %d and %q, want a conflict with the other copy", code, stderr)
	}
}

func stopNodes(c *e2e.Cluster) { c.EachNode(func(node *e2e.Server) { node.Stop() }) }

func TestCopy_StaysPausedBesideProduction(t *testing.T) {
	t.Parallel()
	s := newCopySite(t, servertest.SharedPostgres(t))
	production := s.start(1, e2e.LedgerDatabase(t))
	staging := s.start(2, s.loadDump(production))
	pause := s.awaitPause(staging)
	staging.Nodes[0].MustSend(e2e.MessageTo(s.sim, "note", "apns", 1), false)
	s.wantResumeRejected(staging, pause)
	s.wantSending(production)
	if n := len(s.sim.Effects()); n != 1 {
		t.Errorf("the provider got %d messages, want only production's", n)
	}

	stopNodes(production)
	staging.ResumePause(t, pause)
	s.messages++
	s.wantSending(staging)
}

// A copy that starts while production is stopped looks like a planned move.
func TestCopy_StartsFirst(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := newCopySite(t, servertest.SharedPostgres(t))
	production := s.start(3, e2e.LedgerDatabase(t))
	s.wantSending(production)
	stopNodes(production)
	staging := s.start(3, s.loadDump(production))
	s.wantSending(staging)

	production.EachNode(func(node *e2e.Server) { node.Start() })
	pause := s.awaitPause(production)
	s.wantResumeRejected(production, pause)
	e2e.CLIFor(t, production.Nodes[0]).MustRun("resume", "-force", pause)
	s.wantResumeRejected(staging, s.awaitPause(staging))
	s.wantSending(production)
}

func TestDump_NewRedisPausesOnce(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := newCopySite(t, servertest.SharedPostgres(t))
	lost := s.start(1, e2e.LedgerDatabase(t))
	s.wantSending(lost)
	database := s.loadDump(lost)
	stopNodes(lost)
	_ = s.redis.Flush()

	restored := s.start(3, database)
	pause := s.awaitPause(restored)
	if why := restored.ListPauses(t)[0].Why; !strings.Contains(why, "its newest notification, at 20") {
		t.Errorf("got the reason %q, want the start of the gap", why)
	}
	restored.ResumePause(t, pause)
	stopNodes(restored)
	_ = s.redis.Flush()
	restored.EachNode(func(node *e2e.Server) { node.Start() })
	s.wantSending(restored)
}

// One node stays on the old primary after a lagging standby is promoted. The new primary's pause can be resumed as soon
// as the old primary stops accepting writes, although that node keeps running.
func TestFailover_OldPrimaryLingers(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const reload = `SELECT pg_reload_conf()`
	for name, fence := range map[string]func(*testing.T, *servertest.Postgres){
		"killed": func(_ *testing.T, old *servertest.Postgres) { _ = old.Kill() },
		"frozen": func(_ *testing.T, old *servertest.Postgres) { _ = old.Pause() },
		"read-only": func(t *testing.T, old *servertest.Postgres) {
			e2e.ExecSQL(t, old.URL(), `ALTER SYSTEM SET default_transaction_read_only = on`, reload)
		},
		"waiting for its standby": func(t *testing.T, old *servertest.Postgres) {
			e2e.ExecSQL(t, old.URL(), `ALTER SYSTEM SET synchronous_standby_names = '*'`, reload)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newCopySite(t, servertest.NewPostgres(t))
			old := s.start(1, s.postgres.URL())
			standby := e2e.StartStandby(t, s.postgres, "async")
			e2e.Promote(t, standby)
			s.wantSending(old)
			before := s.readMark()
			s.wantSending(old)
			testkit.Eventually(t, "Redis has a mark that the standby lacks", func() bool { return s.readMark() != before })

			pooled := servertest.NewPgBouncer(t, standby, "pool_mode = transaction").URL(standby.URL())
			promoted := e2e.NewCluster(t, testkit.Binary(t), s.dir, 2, standby.URL(), pooled, s.claims)
			pause := s.awaitPause(promoted)
			s.wantResumeRejected(promoted, pause)

			fence(t, s.postgres)
			testkit.Eventually(t, "the resume succeeds", func() bool {
				_, _, code := e2e.CLIFor(t, promoted.Nodes[1]).Run("resume", pause)
				return code == 0
			})
			s.wantSending(promoted)
			old.Nodes[0].Kill()
		})
	}
}

func (s *copySite) readMark() string {
	s.t.Helper()
	keys, err := s.redis.Client().Keys(s.t.Context(), "*:mark").Result()
	if err != nil || len(keys) != 1 {
		s.t.Fatalf("got the marks %q, %v; want one", keys, err)
	}
	return s.redis.Client().Get(s.t.Context(), keys[0]).Val()
}
