package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// With the measure build tag, the Redis outage (redisAway) lasts ten leases. Without it, the lease is long enough
// never to expire on a busy machine.
var (
	redisLease = byScale("1m", "1s")
	redisAway  = byScale(3*time.Second, 10*time.Second)
)

// During a Redis outage, notifications are still accepted, send_first continues, and claim_first waits for recovery.
// A frequency cap is exceeded by at most the number of attempts that the metrics report as unchecked.
func TestNodes_RedisDeadForTenLeases(t *testing.T) {
	requireFullRun(t)
	parallelUnlessMeasured(t)
	rounds, calm, every := byScale(1, 5), byScale(time.Second, redisAway), byScale(100*time.Millisecond, 10*time.Millisecond)
	sim := startProviders(t)
	redis := servertest.NewRedis(t)
	c, f := startRedisOutageCluster(t, sim, redis)
	f.start("claim_first", byScale(every, 50*time.Millisecond), 1_000_000)
	f.start("send_first", every, 2_000_000)
	f.start("capped", 100*time.Millisecond, 3_000_000)
	var before []span
	var away []redisOutage
	for range rounds {
		<-time.After(2 * time.Second) // let the startup or the last backlog pass
		began := time.Now()
		<-time.After(calm)
		killed := time.Now()
		before = append(before, span{began, killed})
		_ = redis.Kill()
		c.awaitDegraded(t, "redis")
		seen := time.Now()
		<-time.After(redisAway)
		c.awaitDegraded(t, "redis")
		back := time.Now()
		if err := redis.Restart(); err != nil {
			t.Fatal(err)
		}
		c.awaitHealthy(t)
		away = append(away, redisOutage{killed: killed, seen: seen, back: back, whole: time.Now()})
	}
	<-time.After(2 * time.Second)
	f.end(t)
	c.awaitAllFinished()
	checkSendsDuringRedisOutages(t, c, f, sim.Effects(), away)
	var was, is []time.Duration
	for i, a := range away {
		was, is = append(was, acceptP99(f.sentDuring("", before[i]))), append(is, acceptP99(f.sentDuring("", span{a.seen, a.back})))
	}
	checkLatencyRatio(t, "acceptance, 99th percentile", was, is)
	c.checkLedger()
}

// redisOutage records when Redis was killed, when all nodes had detected that, when it was restarted, and
// when all nodes had recovered.
type redisOutage struct{ killed, seen, back, whole time.Time }

func TestNodes_RedisDeadAtStart(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	redis := servertest.NewRedis(t)
	began := time.Now()
	_ = redis.Kill()
	c, f := startRedisOutageCluster(t, sim, redis)
	c.awaitDegraded(t, "redis")
	seen := time.Now()
	for n, typ := range []string{"claim_first", "send_first", "capped"} {
		f.start(typ, 200*time.Millisecond, (n+1)*1_000_000)
	}
	testkit.Eventually(t, "some of each type are accepted, and what goes on without Redis is sent", func() bool {
		const some = 6 // more than the cap
		return min(f.count("claim_first"), f.count("send_first"), f.count("capped")) >= some && len(sim.Effects()) >= 2*some
	})
	f.end(t)
	back := time.Now()
	if err := redis.Restart(); err != nil {
		t.Fatal(err)
	}
	c.awaitAllFinished()
	c.awaitHealthy(t)
	checkSendsDuringRedisOutages(t, c, f, sim.Effects(), []redisOutage{{killed: began, seen: seen, back: back, whole: time.Now()}})
	c.checkLedger()
}

// startRedisOutageCluster starts a cluster on the given Redis, and returns it with an idle load generator.
func startRedisOutageCluster(t *testing.T, sim *simulate.Server, redis *servertest.Redis) (*cluster, *flood) {
	t.Helper()
	policies := map[string]string{
		"claim_first": chaosPolicy(notifier.OrderClaimFirst, redisLease),
		"send_first":  chaosPolicy(notifier.OrderSendFirst, redisLease),
		"capped":      strings.Replace(expireWithinCapWindow(chaosPolicy(notifier.OrderSendFirst, redisLease)), "hourly-send-first", "everybody", 1),
	}
	policies["capped"] = strings.Replace(policies["capped"], "per: [recipient]", "per: [recipient, text]", 1)
	dir := writeInstallation(t, sim, 0, policies)
	database := ledgerDatabase(t)
	c := newCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, redis.URL())
	return c, newFlood(c, sim, "apns")
}

// readDegradedComponents returns the degraded components in /readyz, and whether the node is ready.
func (s *server) readDegradedComponents() (parts []string, ready bool) {
	res, err := testkit.Client.Get(s.url() + "/readyz")
	if err != nil {
		return nil, false
	}
	defer res.Body.Close()
	var body struct {
		Degraded []string `json:"degraded"`
	}
	err = json.NewDecoder(res.Body).Decode(&body)
	return body.Degraded, err == nil && res.StatusCode == http.StatusOK
}

// awaitDegraded waits until every node is ready and reports the component as degraded.
func (c *cluster) awaitDegraded(t *testing.T, part string) {
	t.Helper()
	for _, s := range c.nodes {
		testkit.Eventually(t, "a node is ready and its "+part+" is degraded", func() bool {
			parts, ready := s.readDegradedComponents()
			return ready && strings.Contains(strings.Join(parts, " "), part)
		})
	}
}

func (c *cluster) awaitHealthy(t *testing.T) {
	t.Helper()
	for _, s := range c.nodes {
		testkit.Eventually(t, "a node is whole", func() bool {
			parts, ready := s.readDegradedComponents()
			return ready && len(parts) == 0
		})
	}
}

// checkSendsDuringRedisOutages checks in the providers' log that send_first continued and claim_first waited during the outages,
// and that frequency caps were exceeded by no more than allowed.
func checkSendsDuringRedisOutages(t *testing.T, c *cluster, f *flood, entries []simulate.Entry, away []redisOutage) {
	t.Helper()
	var ids []string
	for _, s := range f.sent {
		ids = append(ids, s.id)
	}
	notes := c.readNotifications(ids)
	for _, b := range checkLog(entries, notes) {
		t.Error(b)
	}
	for i := range notes {
		if n := &notes[i]; n.Type != "capped" && n.State != notifier.StateSent {
			t.Errorf("%s: got %s, want sent", n.Key, n.State)
		}
	}
	sentAt := map[int]time.Time{}
	for _, s := range f.sent {
		sentAt[s.n] = s.at
	}
	requests, meanwhile := map[string]int{}, map[string]int{}
	for _, e := range entries {
		n := recipientNumberOf(e.Address)
		typ := []string{"", "claim_first", "send_first", "capped"}[n/1_000_000]
		requests[typ]++
		for _, a := range away {
			without := span{a.killed, a.whole}
			if typ == "claim_first" {
				// An attempt that already had its claim continues, so consider only messages submitted after
				// every node had detected the outage.
				without = span{a.seen, a.back}
				if !without.has(sentAt[n]) {
					continue
				}
			}
			if without.has(e.Time) {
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
	for _, s := range c.nodes {
		uncounted += s.metric(`notifier_caps_uncounted_total`)
	}
	const limit = 4
	if most := limit * (1 + len(c.nodes)); requests["capped"] > most {
		t.Errorf("%d messages passed a cap of %d, want at most %d", requests["capped"], limit, most)
	}
	t.Logf("requests %v, of them without Redis %v; the metric names %v attempts without their cap", requests, meanwhile, uncounted)
	if over := requests["capped"] - limit; meanwhile["capped"] == 0 || float64(over) > uncounted {
		t.Errorf("the cap of %d was exceeded by %d; %d attempts were made without it, and the metric names %v", limit, over, meanwhile["capped"], uncounted)
	}
}
