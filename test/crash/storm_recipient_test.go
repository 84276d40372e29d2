//go:build measure

package crash

import (
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A client floods one recipient while a node freezes and Redis stalls, twice. The provider's log must show at most one
// extra limit per node for that recipient, and a message for everybody else.
func TestStorm_OneRecipient(t *testing.T) {
	const limit = 4 // the cap in chaosPolicy
	const firstOther, firstCapped = 2_000_000, 3_000_000
	sim := e2e.StartProviders(t)
	redis := servertest.NewRedis(t)
	policy := e2e.ExpireWithinCapWindow(chaosPolicy(notifier.OrderSendFirst, "10s")) + "priority: high\n"
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"capped": policy, "other": policy})
	// The storm is faster than the rate limit.
	e2e.ReplaceInConfig(t, dir, "environment: production,", "environment: production, max_per_second: 20,")
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, redis.URL())
	c.AwaitHealthy(t)

	f := e2e.NewFlood(c, sim, "apns")
	f.Start("capped", 20*time.Millisecond, firstCapped)
	f.Start("other", 200*time.Millisecond, firstOther)
	awaitProgress := func() {
		before := len(sim.Effects())
		testkit.Eventually(t, "more messages are sent", func() bool { return len(sim.Effects()) >= before+15 })
	}
	for _, frozen := range c.Nodes[:2] {
		awaitProgress()
		e2e.RequireNoError(t, frozen.Cmd.Process.Signal(syscall.SIGSTOP))
		e2e.RequireNoError(t, redis.Pause())
		awaitProgress()
		e2e.RequireNoError(t, frozen.Cmd.Process.Signal(syscall.SIGCONT))
		c.AwaitDegraded(t, "redis")
		awaitProgress()
		e2e.RequireNoError(t, redis.Resume())
		c.AwaitHealthy(t)
	}
	f.End(t)
	c.AwaitAllFinished()

	capped := 0
	others := map[int]bool{}
	for _, e := range sim.Effects() {
		if n := e2e.RecipientNumberOf(e.Address); n >= firstCapped {
			capped++
		} else if e.TookEffect {
			others[n] = true
		}
	}
	t.Logf("%d of %d messages passed a cap of %d, and %d other recipients got theirs", capped, f.Count("capped"), limit, len(others))
	if most := limit * (1 + len(c.Nodes)); capped < limit || capped > most {
		t.Errorf("the provider got %d messages for the one recipient, want %d to %d", capped, limit, most)
	}
	if want := f.Count("other"); len(others) != want {
		t.Errorf("the provider got messages for %d other recipients, want %d", len(others), want)
	}
	c.CheckLedger()
}
