package crash

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Three nodes send a scheduled mailing while the standby lags. The standby is promoted, and the operator resumes after
// the tombstones have expired. Even without the journal, nothing is lost, and the mailing is duplicated only if Redis lost
// all its data.
func TestStandby_LateResume(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		emptyRedis bool
		copies     int
	}{
		"intact Redis": {emptyRedis: false, copies: 1},
		"empty Redis":  {emptyRedis: true, copies: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLaggingSite(t)
			mailing := s.sendWhileStandbyLags()
			_ = s.primary.Kill() // servertest fails the test on errors
			if tc.emptyRedis {
				_ = s.redis.Flush()
			}
			s.promoteStandby()
			unsent := s.scheduleMailing(len(mailing), notifier.OrderClaimFirst)
			s.awaitHeldOrFinished()
			s.wantCopies("mailing, during the pause", mailing, 1)
			s.wantCopies("new message, during the pause", unsent, 0)

			expireTombstones(t, s.redis)
			for _, p := range s.c.ListPauses(t) {
				s.c.ResumePause(t, p.ID)
			}
			s.c.AwaitAllFinished()
			s.wantCopies("mailing", mailing, tc.copies)
			s.wantCopies("new message", unsent, 1)
			s.c.CheckLedger()
		})
	}
}

// laggingSite is a three-node cluster whose ledger has an asynchronous standby. The nodes have the shipped Postgres role
// and Redis ACL, except that it refuses the journal. Running nodes would refill a deleted one with their latest results.
type laggingSite struct {
	t                *testing.T
	c                *e2e.Cluster
	sim              *simulate.Server
	redis            *servertest.Redis
	primary, standby *servertest.Postgres
}

var mailingChannels = []string{"apns", "sms", "email"}

func newLaggingSite(t *testing.T) *laggingSite {
	t.Helper()
	s := &laggingSite{t: t, sim: e2e.StartProviders(t), redis: servertest.NewRedis(t), primary: servertest.NewPostgres(t)}
	migrateAndCreateNodeRole(t, s.primary.URL())
	s.standby = e2e.StartStandby(t, s.primary, "async")
	policies := map[string]string{}
	for _, order := range e2e.BothOrders {
		policy := fmt.Sprintf("order: %s\ndata: {text: {required: true}}\nexpires_after: 1h\nchannels:\n", order)
		for _, channel := range mailingChannels {
			policy += fmt.Sprintf("  - {channel: %s, template: note, send_timeout: 1m}\n", channel)
		}
		policies[string(order)] = policy
	}
	dir := e2e.WriteInstallation(t, s.sim, 0, policies)
	e2e.AddSMS(t, dir, s.sim)
	ledger := fmt.Sprintf("postgres://node@%s,%s/postgres?sslmode=disable", s.standby.Addr(), s.primary.Addr())
	s.c = e2e.NewCluster(t, testkit.Binary(t), dir, 3, s.primary.URL(), ledger, s.redis.AsNode(t, "../../deploy/redis.conf"))
	allowStreams(t, s.redis, false)
	return s
}

// scheduleMailing submits ten messages for each channel and order, to recipients numbered from first.
func (s *laggingSite) scheduleMailing(first int, orders ...notifier.Order) (mailing []e2e.Message) {
	s.t.Helper()
	sendAt := time.Now().Add(2 * time.Second)
	for _, order := range orders {
		for _, channel := range mailingChannels {
			for i := range 10 {
				m := e2e.MessageTo(s.sim, string(order), channel, first+len(mailing))
				m.SendAt = sendAt
				s.c.Nodes[i%len(s.c.Nodes)].MustSend(m, false)
				mailing = append(mailing, m)
			}
		}
	}
	return mailing
}

// sendWhileStandbyLags sends a mailing of which the standby has only the acceptance.
func (s *laggingSite) sendWhileStandbyLags() []e2e.Message {
	s.t.Helper()
	// On a slow machine, the mailing can become due before replication stops. The channels are therefore paused until
	// the nodes have stopped.
	for _, channel := range mailingChannels {
		e2e.CLIFor(s.t, s.c.Nodes[0]).MustRun("pause", "-channel", channel, "-why", "a test")
	}
	s.c.AwaitPauses(s.t, len(mailingChannels))
	mailing := s.scheduleMailing(0, notifier.OrderClaimFirst, notifier.OrderSendFirst)
	s.c.EachNode(func(node *e2e.Server) { node.Stop() })
	e2e.ExecSQL(s.t, s.primary.URL(), `DELETE FROM pause`)
	awaitReplication(s.t, s.primary)
	_ = s.standby.Kill()

	s.c.EachNode(func(node *e2e.Server) { node.Start() })
	s.c.AwaitAllFinished()
	testkit.Eventually(s.t, "every send has a tombstone", func() bool { return len(listTombstones(s.t, s.redis)) == len(mailing) })
	return mailing
}

// awaitReplication waits until the standby has all of the primary's commits.
func awaitReplication(t *testing.T, primary *servertest.Postgres) {
	t.Helper()
	const caughtUp = `SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= pg_current_wal_flush_lsn()`
	testkit.Eventually(t, "the standby has caught up", func() bool { return e2e.QueryNumber(t, primary.URL(), caughtUp) == 1 })
}

func (s *laggingSite) promoteStandby() {
	s.t.Helper()
	_ = s.standby.Restart()
	e2e.Promote(s.t, s.standby)
	s.c.Database = s.standby.URL()
	s.c.AwaitDegraded(s.t, "ledger_rewound")
}

// awaitHeldOrFinished waits until every delivery has ended, or is held and has no failed lookup to retry. It queries
// the ledger, because the API reports a due delivery as paused even before its lookup.
func (s *laggingSite) awaitHeldOrFinished() {
	s.t.Helper()
	const unchecked = `SELECT (SELECT count(*) FROM queue) + (SELECT count(*) FROM later WHERE due < now() + interval '30 minutes')`
	testkit.Eventually(s.t, "every delivery is held or has finished", func() bool { return e2e.QueryNumber(s.t, s.standby.URL(), unchecked) == 0 })
}

// listTombstones returns the Redis keys of all tombstones. claims/entry.lua defines their format.
func listTombstones(t *testing.T, redis *servertest.Redis) (keys []string) {
	t.Helper()
	all, err := redis.Client().Keys(t.Context(), "*").Result()
	if err != nil {
		t.Fatal(err)
	}
	format := regexp.MustCompile(`^d\d+ \w+ \d+:`)
	for _, key := range all {
		if format.MatchString(redis.Client().Get(t.Context(), key).Val()) {
			keys = append(keys, key)
		}
	}
	return keys
}

// expireTombstones expires all tombstones now. A short tombstone period could end too early on a slow machine.
func expireTombstones(t *testing.T, servers ...*servertest.Redis) {
	t.Helper()
	for _, redis := range servers {
		for _, key := range listTombstones(t, redis) {
			e2e.RequireNoError(t, redis.Client().PExpire(t.Context(), key, 0).Err())
		}
	}
}

// wantCopies checks how often the providers have received each message.
func (s *laggingSite) wantCopies(what string, messages []e2e.Message, want int) {
	s.t.Helper()
	received := map[string]int{}
	for _, e := range s.sim.Effects() {
		received[e.Address]++
	}
	for _, m := range messages {
		if got := received[m.Address()]; got != want {
			s.t.Errorf("%s: %s to %s arrived %d times, want %d", what, m.Type, m.Address(), got, want)
		}
	}
}
