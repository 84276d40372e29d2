package crash

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A rolling restart under load causes no losses, duplicates or expired leases.
func TestNodes_RollingRestart(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"claim_first": e2e.QuickPolicy(notifier.OrderClaimFirst, 0), "send_first": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, servertest.SharedRedis(t).URL())
	every, rounds := e2e.ByScale(100*time.Millisecond, 20*time.Millisecond), e2e.ByScale(1, 2)
	f := e2e.NewFlood(c, sim, "apns")
	f.Start("claim_first", every, 1_000_000)
	f.Start("send_first", every, 2_000_000)
	for range rounds {
		for _, s := range c.Nodes {
			<-time.After(time.Second)
			s.Stop()
			s.Start()
		}
	}
	<-time.After(time.Second)
	f.End(t)
	c.AwaitAllFinished()
	var ids []string
	for _, s := range f.Sent {
		ids = append(ids, s.ID)
	}
	notes := c.ReadNotifications(ids)
	entries := sim.Effects()
	for _, b := range e2e.CheckLog(entries, notes) {
		t.Error(b)
	}
	for i := range notes {
		n := &notes[i]
		if n.State != notifier.StateSent {
			t.Errorf("%s: got %s, want sent", n.Key, n.State)
		}
		for _, a := range n.Deliveries[0].Attempts {
			if a.Reason == notifier.ReasonLeaseLapsed || a.Reason == notifier.ReasonWorkerLost {
				t.Errorf("%s: a lease was left to lapse: %s", n.Key, a.Reason)
			}
		}
	}
	if len(entries) != len(notes) {
		t.Errorf("the provider has %d requests of %d messages", len(entries), len(notes))
	}
	t.Logf("%d messages over %d restarts", len(notes), rounds*len(c.Nodes))
	c.CheckLedger()
}
