package crash

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Five versions of each entity arrive in random order at three nodes, which are killed in
// turn. The provider never receives a lower version after a higher one.
func TestNodes_EntityVersions(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const versions = 5
	kills, perKill := e2e.ByScale(2, 12), e2e.ByScale(12, 50)
	bin, sim := testkit.Binary(t, "faultpoint"), e2e.StartProviders(t)
	// Retries and slow responses give an older version the chance to overtake a newer one.
	sim.SetFaults([]simulate.Fault{
		{Kind: simulate.FaultStatus, Status: 429, Reason: "TooManyRequests", Probability: 0.3},
		{Kind: simulate.FaultDelay, Delay: 100 * time.Millisecond},
	})
	policies := map[string]string{}
	for _, order := range e2e.BothOrders {
		policies[string(order)] = e2e.QuickRetries + fmt.Sprintf("order: %s\nlease: 4s\nchannels: [{channel: apns, template: note, send_timeout: 4s}]\n", order)
	}
	database := e2e.LedgerDatabase(t)
	a := &arena{t: t, Cluster: e2e.NewCluster(t, bin, e2e.WriteInstallation(t, sim, 0, policies), 3, database, database, servertest.NewRedis(t).URL())}

	ids := make([]string, kills*perKill*versions) // indexed by entity, then version
	for round := range kills {
		before := len(sim.Effects())
		var clients sync.WaitGroup
		for entity := round * perKill; entity < (round+1)*perKill; entity++ {
			clients.Go(func() {
				m := e2e.MessageTo(sim, string(e2e.BothOrders[entity%2]), "apns", entity)
				for _, v := range rand.Perm(versions) {
					m.Key, m.Entity, m.Version = fmt.Sprintf("order-%d-v%d", entity, v+1), "order", v+1
					var err error
					if ids[entity*versions+v], err = a.sendWithFailover(m, entity+v); err != nil {
						t.Error(err)
					}
					time.Sleep(rand.N(50 * time.Millisecond))
				}
			})
		}
		testkit.Eventually(t, "requests are in flight", func() bool { return len(sim.Effects()) >= before+perKill/2 })
		victim := a.Nodes[round%len(a.Nodes)]
		victim.Kill()
		victim.Start()
		clients.Wait()
	}
	a.AwaitAllFinished()

	notes, log := a.ReadNotifications(ids), sim.Effects()
	for _, b := range e2e.CheckLog(log, notes) {
		t.Error(b)
	}
	versionOf, stale := map[string]int{}, 0
	for i := range notes {
		d := &notes[i].Deliveries[0]
		versionOf[d.ID.String()] = i%versions + 1
		if d.Reason == notifier.ReasonStale {
			stale++
		}
		// The highest version may fail to arrive only if it is claim_first and its node was killed.
		mayBeLost := notes[i].Order == notifier.OrderClaimFirst && d.State == notifier.StateUnknown
		arrived := slices.ContainsFunc(log, func(e simulate.Entry) bool { return e.TookEffect && e.Delivery == d.ID.String() })
		if i%versions == versions-1 && !arrived && !mayBeLost {
			t.Errorf("%s did not arrive: %s %s", notes[i].Key, d.State, d.Reason)
		}
	}
	slices.SortStableFunc(log, func(a, b simulate.Entry) int { return a.Time.Compare(b.Time) })
	highest := map[string]int{}
	for _, e := range log {
		if versionOf[e.Delivery] < highest[e.Address] {
			t.Errorf("%s: version %d was sent after version %d", e.Delivery, versionOf[e.Delivery], highest[e.Address])
		}
		highest[e.Address] = max(highest[e.Address], versionOf[e.Delivery])
	}
	t.Logf("%d notifications, %d kills, %d requests, %d stale", len(notes), kills, len(log), stale)
	a.CheckLedger()
}
