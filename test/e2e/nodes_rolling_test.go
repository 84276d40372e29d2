package e2e

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A rolling restart under load causes no losses, duplicates or expired leases.
func TestNodes_RollingRestart(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	dir := writeInstallation(t, sim, 0, map[string]string{
		"claim_first": quickPolicy(notifier.OrderClaimFirst, 0), "send_first": quickPolicy(notifier.OrderSendFirst, 0)})
	database := ledgerDatabase(t)
	c := newCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, servertest.SharedRedis(t).URL())
	every, rounds := byScale(100*time.Millisecond, 20*time.Millisecond), byScale(1, 2)
	f := newFlood(c, sim, "apns")
	f.start("claim_first", every, 1_000_000)
	f.start("send_first", every, 2_000_000)
	for range rounds {
		for _, s := range c.nodes {
			<-time.After(time.Second)
			s.stop()
			s.start()
		}
	}
	<-time.After(time.Second)
	f.end(t)
	c.awaitAllFinished()
	var ids []string
	for _, s := range f.sent {
		ids = append(ids, s.id)
	}
	notes := c.readNotifications(ids)
	entries := sim.Effects()
	for _, b := range checkLog(entries, notes) {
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
	t.Logf("%d messages over %d restarts", len(notes), rounds*len(c.nodes))
	c.checkLedger()
}
