package crash

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Every request is sent to two of three nodes at once, and must create one notification and one message. Each
// recipient's frequency cap has no room to spare, so a replay that counted against the cap would block a message.
func TestNodes_EveryRequestTwiceAtOnce(t *testing.T) {
	t.Parallel()
	each := e2e.ByScale(100, 3000)
	bin := testkit.Binary(t)
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"note": e2e.QuickPolicy(notifier.OrderSendFirst, 4), "digest": e2e.QuickPolicy(notifier.OrderClaimFirst, 4)})
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, bin, dir, 3, database, database, servertest.SharedRedis(t).URL())
	kept := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 30}, Timeout: testkit.Timeout}
	defer kept.CloseIdleConnections()
	for _, s := range c.Nodes {
		s.Client = kept
	}
	ids := make([]string, 2*each)
	work := make(chan int)
	var all sync.WaitGroup
	for range 12 {
		all.Go(func() {
			for i := range work {
				ids[i] = postTwice(t, c, e2e.Message{Key: fmt.Sprintf("k-%d", i), Type: []string{"note", "digest"}[i%2], Recipient: fmt.Sprintf("u_%d", i/4),
					To: e2e.AddressesFor(sim, "apns", i), Data: map[string]string{"text": "hello"}}, i)
			}
		})
	}
	for i := range ids {
		work <- i
	}
	close(work)
	all.Wait()
	if t.Failed() {
		return
	}
	c.AwaitAllFinished()
	notes := c.ReadNotifications(ids)
	seen := map[string]bool{}
	for i := range notes {
		n := &notes[i]
		if seen[n.ID.String()] {
			t.Errorf("two keys have the id %v", n.ID)
		}
		seen[n.ID.String()] = true
		if n.State != notifier.StateSent || n.Repeats != 1 || n.Deliveries[0].PossibleEffects != 1 {
			t.Errorf("%s: got %s, %d repeats, %d possible effects; want sent, 1 and 1", n.Key, n.State, n.Repeats, n.Deliveries[0].PossibleEffects)
		}
	}
	effects := sim.Effects()
	if len(effects) != len(ids) {
		t.Errorf("the provider has %d requests, want %d", len(effects), len(ids))
	}
	for _, b := range e2e.CheckLog(effects, notes) {
		t.Error(b)
	}
	c.CheckLedger()
}

// postTwice sends a message to two nodes at once. One must return 202 and the other 200, with the same ID.
func postTwice(t *testing.T, c *e2e.Cluster, m e2e.Message, i int) string {
	var ids [2]string
	var statuses [2]int
	var all sync.WaitGroup
	for j := range ids {
		all.Go(func() {
			var err error
			if ids[j], statuses[j], err = c.Nodes[(i+j)%len(c.Nodes)].Post(m); err != nil {
				t.Errorf("post: %v", err)
			}
		})
	}
	all.Wait()
	if ids[0] != ids[1] || statuses[0]+statuses[1] != http.StatusAccepted+http.StatusOK {
		t.Errorf("%s: got %v with %v, want one id, accepted once", m.Key, ids, statuses)
	}
	return ids[0]
}
