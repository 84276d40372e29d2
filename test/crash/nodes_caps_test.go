package crash

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Three nodes on a Redis Cluster are killed under traffic, and Redis loses its data. The providers' log must stay within
// every limit, each runaway type gets one pause, and a resume sends the held messages as their order promises.
func TestNodes_CapScopes(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const perNumber, perCountry, perTenant = 3, 8, 25
	policy := func(order, channel, caps string) string {
		return e2e.ExpireWithinCapWindow(fmt.Sprintf("order: %s\nchannels: [{channel: %s, template: note, send_timeout: 2s}]\ndata: {text: {required: true}}\nlease: 2s\nexpires_after: 1h\n"+
			"redis_down: wait\nretry: {initial: 50ms, factor: 1, max: 50ms}\ncaps: [%s]\n", order, channel, caps))
	}
	runaway := fmt.Sprintf("{name: runaway, scope: tenant, limit: %d, window: 1h, then: pause}", perTenant)
	sim, redis, database := e2e.StartProviders(t), servertest.NewRedisCluster(t), e2e.LedgerDatabase(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"claim_first": policy("claim_first", "apns", runaway),
		"send_first":  policy("send_first", "webhook", runaway),
		"code": policy("send_first", "sms", fmt.Sprintf("{name: user, limit: 9, window: 1h}, {name: number, scope: address, limit: %d, window: 1h}, "+
			"{name: abroad, scope: country, except: [US], limit: %d, window: 1h}", perNumber, perCountry)),
	})
	e2e.AddSMS(t, dir, sim)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 3, database, database, redis.URL())
	var runaways, codes []string
	sendRound := func(i int) {
		node := c.Nodes[i%len(c.Nodes)]
		runaways = append(runaways, node.MustSend(e2e.MessageTo(sim, "claim_first", "apns", i), false), node.MustSend(e2e.MessageTo(sim, "send_first", "webhook", 1000+i), false))
		for j, number := range []string{"+12025550143", fmt.Sprintf("+9989012300%02d", i)} {
			m := e2e.MessageTo(sim, "code", "sms", 2000+2*i+j)
			m.To["sms"][0]["number"] = number
			codes = append(codes, node.MustSend(m, false))
		}
		if i%6 == 1 {
			node.Kill()
			node.Start()
		}
	}
	for i := range 15 {
		sendRound(i)
	}
	// A cap can be exceeded until a node notices the loss, so Redis is flushed while nothing is due.
	c.AwaitAllFinished()
	for _, r := range redis.Nodes() {
		if err := r.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Eventually(t, "the counts are rebuilt", func() bool {
		var noticed bool
		for _, s := range c.Nodes {
			parts, _ := s.ReadDegradedComponents()
			if slices.ContainsFunc(parts, func(part string) bool { return part != "redis_data_lost" }) {
				return false
			}
			noticed = noticed || len(parts) > 0
		}
		return noticed
	})
	for i := 15; i < 45; i++ {
		sendRound(i)
	}
	c.Nodes[0].AwaitFinished(codes)

	l, err := postgres.Open(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	testkit.Eventually(t, "every other message is held", func() bool {
		return !slices.ContainsFunc(c.ReadNotifications(runaways), func(n notifier.Notification) bool {
			return !n.State.Finished() && n.Deliveries[0].Reason != notifier.ReasonPaused
		})
	})
	messages, retries, seen := map[string]int{}, map[string]int{}, map[string]bool{}
	for _, e := range sim.Effects() {
		what := e.Channel
		if what == "sms" {
			what = e.Address[:4]
		}
		if seen[e.Delivery] {
			retries[what]++
		} else {
			messages[what]++
		}
		seen[e.Delivery] = true
	}
	for what, limit := range map[string]int{"apns": perTenant, "webhook": perTenant, "+120": perNumber, "+998": perCountry} {
		if messages[what] > limit || messages[what] == 0 || retries[what] > limit-1 {
			t.Errorf("%s: the provider got %d messages and %d retries, want up to %d and %d", what, messages[what], retries[what], limit, limit-1)
		}
	}
	pauses, err := l.Pauses(t.Context())
	if err != nil || len(pauses) != 2 || pauses[0].Type == pauses[1].Type {
		t.Fatalf("got %+v, %v; want one pause per runaway type", pauses, err)
	}
	stored := fmt.Sprint(pauses)
	for _, r := range redis.Nodes() {
		stored += fmt.Sprint(r.Client().Keys(t.Context(), "*").Val())
	}
	for _, personal := range []string{"2025550143", "9989012300", "u_2001"} {
		if strings.Contains(stored, personal) {
			t.Errorf("a pause or a Redis key contains %s", personal)
		}
	}

	for i, p := range pauses {
		e2e.NewCLI(t, map[string]string{"NOTIFIER_SERVER": c.Nodes[i].URL()}).MustRun("resume", p.ID)
		c.Nodes[i].Kill()
		c.Nodes[i].Start()
	}
	c.AwaitAllFinished()
	for _, broken := range e2e.CheckLog(sim.Effects(), c.ReadNotifications(append(runaways, codes...))) {
		t.Error(broken)
	}
	for _, n := range c.ReadNotifications(runaways) {
		if n.State != notifier.StateSent && (n.Order == notifier.OrderSendFirst || n.State != notifier.StateUnknown) {
			t.Errorf("%s of %s is %s after the resume", n.Key, n.Type, n.State)
		}
	}
	c.CheckLedger()
}
