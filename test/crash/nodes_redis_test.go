package crash

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// With the measure build tag, the Redis outage (redisAway) lasts ten leases. Without it, the lease is long enough
// never to expire on a busy machine.
var (
	redisLease = e2e.ByScale("1m", "1s")
	redisAway  = e2e.ByScale(3*time.Second, 10*time.Second)
)

// During a Redis outage, notifications are still accepted, send_first continues, and claim_first waits for recovery.
// A frequency cap is exceeded by at most the number of attempts that the metrics report as unchecked.
func TestNodes_RedisDeadForTenLeases(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	rounds, calm, every := e2e.ByScale(1, 5), e2e.ByScale(time.Second, redisAway), e2e.ByScale(100*time.Millisecond, 10*time.Millisecond)
	sim := e2e.StartProviders(t)
	redis := servertest.NewRedis(t)
	c, f := startRedisOutageCluster(t, sim, redis)
	f.Start("claim_first", e2e.ByScale(every, 50*time.Millisecond), 1_000_000)
	f.Start("send_first", every, 2_000_000)
	f.Start("capped", 100*time.Millisecond, 3_000_000)
	var before []e2e.Span
	var away []redisOutage
	for range rounds {
		<-time.After(2 * time.Second) // let the startup or the last backlog pass
		began := time.Now()
		<-time.After(calm)
		killed := time.Now()
		before = append(before, e2e.Span{From: began, To: killed})
		_ = redis.Kill()
		c.AwaitDegraded(t, "redis")
		seen := time.Now()
		<-time.After(redisAway)
		c.AwaitDegraded(t, "redis")
		back := time.Now()
		if err := redis.Restart(); err != nil {
			t.Fatal(err)
		}
		c.AwaitHealthy(t)
		away = append(away, redisOutage{killed: killed, seen: seen, back: back, whole: time.Now()})
	}
	<-time.After(2 * time.Second)
	f.End(t)
	c.AwaitAllFinished()
	checkSendsDuringRedisOutages(t, c, f, sim.Effects(), away)
	var was, is []time.Duration
	for i, a := range away {
		was, is = append(was, e2e.AcceptP99(f.SentDuring("", before[i]))), append(is, e2e.AcceptP99(f.SentDuring("", e2e.Span{From: a.seen, To: a.back})))
	}
	e2e.CheckLatencyRatio(t, "acceptance, 99th percentile", was, is)
	c.CheckLedger()
}

// redisOutage records when Redis was killed, when all nodes had detected that, when it was restarted, and
// when all nodes had recovered.
type redisOutage struct{ killed, seen, back, whole time.Time }

func TestNodes_RedisDeadAtStart(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	redis := servertest.NewRedis(t)
	began := time.Now()
	_ = redis.Kill()
	c, f := startRedisOutageCluster(t, sim, redis)
	c.AwaitDegraded(t, "redis")
	seen := time.Now()
	for n, typ := range []string{"claim_first", "send_first", "capped"} {
		f.Start(typ, 200*time.Millisecond, (n+1)*1_000_000)
	}
	testkit.Eventually(t, "some of each type are accepted, and what goes on without Redis is sent", func() bool {
		const some = 6 // more than the cap
		return min(f.Count("claim_first"), f.Count("send_first"), f.Count("capped")) >= some && len(sim.Effects()) >= 2*some
	})
	f.End(t)
	back := time.Now()
	if err := redis.Restart(); err != nil {
		t.Fatal(err)
	}
	c.AwaitAllFinished()
	c.AwaitHealthy(t)
	checkSendsDuringRedisOutages(t, c, f, sim.Effects(), []redisOutage{{killed: began, seen: seen, back: back, whole: time.Now()}})
	c.CheckLedger()
}

// startRedisOutageCluster starts a cluster on the given Redis, and returns it with an idle load generator.
func startRedisOutageCluster(t *testing.T, sim *simulate.Server, redis *servertest.Redis) (*e2e.Cluster, *e2e.Flood) {
	t.Helper()
	policies := map[string]string{
		"claim_first": chaosPolicy(notifier.OrderClaimFirst, redisLease),
		"send_first":  chaosPolicy(notifier.OrderSendFirst, redisLease),
		"capped":      strings.Replace(e2e.ExpireWithinCapWindow(chaosPolicy(notifier.OrderSendFirst, redisLease)), "hourly-send-first", "everybody", 1),
	}
	policies["capped"] = strings.Replace(policies["capped"], "per: [recipient]", "per: [recipient, text]", 1)
	dir := e2e.WriteInstallation(t, sim, 0, policies)
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, redis.URL())
	return c, e2e.NewFlood(c, sim, "apns")
}

// checkSendsDuringRedisOutages checks in the providers' log that send_first continued and claim_first waited during the outages,
// and that frequency caps were exceeded by no more than allowed.
func checkSendsDuringRedisOutages(t *testing.T, c *e2e.Cluster, f *e2e.Flood, entries []simulate.Entry, away []redisOutage) {
	t.Helper()
	var ids []string
	for _, s := range f.Sent {
		ids = append(ids, s.ID)
	}
	notes := c.ReadNotifications(ids)
	for _, b := range e2e.CheckLog(entries, notes) {
		t.Error(b)
	}
	for i := range notes {
		if n := &notes[i]; n.Type != "capped" && n.State != notifier.StateSent {
			t.Errorf("%s: got %s, want sent", n.Key, n.State)
		}
	}
	sentAt := map[int]time.Time{}
	for _, s := range f.Sent {
		sentAt[s.N] = s.At
	}
	requests, meanwhile := map[string]int{}, map[string]int{}
	for _, e := range entries {
		n := e2e.RecipientNumberOf(e.Address)
		typ := []string{"", "claim_first", "send_first", "capped"}[n/1_000_000]
		requests[typ]++
		for _, a := range away {
			without := e2e.Span{From: a.killed, To: a.whole}
			if typ == "claim_first" {
				// An attempt that already had its claim continues, so consider only messages submitted after
				// every node had detected the outage.
				without = e2e.Span{From: a.seen, To: a.back}
				if !without.Has(sentAt[n]) {
					continue
				}
			}
			if without.Has(e.Time) {
				meanwhile[typ]++
			}
		}
	}
	if meanwhile["send_first"] == 0 {
		t.Error("send-first did not go on without Redis")
	}
	if meanwhile["claim_first"] > 0 {
		t.Errorf("%d claim-first messages were sent without Redis", meanwhile["claim_first"])
	}
	uncounted := 0.0
	for _, s := range c.Nodes {
		uncounted += s.Metric(`notifier_caps_uncounted_total`)
	}
	const limit = 4
	if most := limit * (1 + len(c.Nodes)); requests["capped"] > most {
		t.Errorf("%d messages passed a cap of %d, want at most %d", requests["capped"], limit, most)
	}
	t.Logf("requests %v, of them without Redis %v; the metric names %v attempts without their cap", requests, meanwhile, uncounted)
	if over := requests["capped"] - limit; meanwhile["capped"] == 0 || float64(over) > uncounted {
		t.Errorf("the cap of %d was exceeded by %d; %d attempts were made without it, and the metric names %v", limit, over, meanwhile["capped"], uncounted)
	}
}
