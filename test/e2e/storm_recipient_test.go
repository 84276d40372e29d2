//go:build measure

package e2e

import (
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A client floods one recipient while a node freezes and Redis stalls, twice. The provider's log must show at most one
// extra limit per node for that recipient, and a message for everybody else.
func TestStorm_OneRecipient(t *testing.T) {
	const limit = 4 // the cap in chaosPolicy
	const firstOther, firstCapped = 2_000_000, 3_000_000
	sim := startProviders(t)
	redis := servertest.NewRedis(t)
	policy := expireWithinCapWindow(chaosPolicy(notifier.OrderSendFirst, "10s")) + "priority: high\n"
	dir := writeInstallation(t, sim, 0, map[string]string{"capped": policy, "other": policy})
	// The storm is faster than the rate limit.
	replaceInConfig(t, dir, "environment: production,", "environment: production, max_per_second: 20,")
	database := ledgerDatabase(t)
	c := newCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, redis.URL())
	c.awaitHealthy(t)

	f := newFlood(c, sim, "apns")
	f.start("capped", 20*time.Millisecond, firstCapped)
	f.start("other", 200*time.Millisecond, firstOther)
	awaitProgress := func() {
		before := len(sim.Effects())
		testkit.Eventually(t, "more messages are sent", func() bool { return len(sim.Effects()) >= before+15 })
	}
	for _, frozen := range c.nodes[:2] {
		awaitProgress()
		requireNoError(t, frozen.cmd.Process.Signal(syscall.SIGSTOP))
		requireNoError(t, redis.Pause())
		awaitProgress()
		requireNoError(t, frozen.cmd.Process.Signal(syscall.SIGCONT))
		c.awaitDegraded(t, "redis")
		awaitProgress()
		requireNoError(t, redis.Resume())
		c.awaitHealthy(t)
	}
	f.end(t)
	c.awaitAllFinished()

	capped := 0
	others := map[int]bool{}
	for _, e := range sim.Effects() {
		if n := recipientNumberOf(e.Address); n >= firstCapped {
			capped++
		} else if e.TookEffect {
			others[n] = true
		}
	}
	t.Logf("%d of %d messages passed a cap of %d, and %d other recipients got theirs", capped, f.count("capped"), limit, len(others))
	if most := limit * (1 + len(c.nodes)); capped < limit || capped > most {
		t.Errorf("the provider got %d messages for the one recipient, want %d to %d", capped, limit, most)
	}
	if want := f.count("other"); len(others) != want {
		t.Errorf("the provider got messages for %d other recipients, want %d", len(others), want)
	}
	c.checkLedger()
}
