package stores

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// refusingStore is a fake store that reports the commands a real Redis rejects.
type refusingStore struct {
	*deliverytest.SharedStore
	run *redisscript.Runner
}

func (s refusingStore) Refused() (faults []string) {
	for _, err := range s.run.Refused() {
		faults = append(faults, err.Error())
	}
	return faults
}

// Missing Redis permissions act like an outage: each node enforces its share of the rate limit alone, and each type's
// redis_down policy applies. Once permissions are granted, the caps include the messages sent meanwhile.
func TestStore_RefusedCalls(t *testing.T) {
	t.Parallel()
	for name, rights := range map[string]string{"claims": "evalsha set", "caps and rates": "zmscore hgetall"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.NewRedis(t)
			client, err := redisscript.Open(server.AsNode(t, deliverytest.RepoPath(t, "deploy/redis.conf")))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Close() })
			may := func(sign string) {
				t.Helper()
				for right := range strings.FieldsSeq(rights) {
					if err := server.Client().Do(t.Context(), "acl", "setuser", "node", sign+right).Err(); err != nil {
						t.Fatal(err)
					}
				}
			}
			may("-")
			var log bytes.Buffer
			s, run := deliverytest.NewSharedStore(), redisscript.NewRunner(client)
			w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert),
				deliverytest.WithPolicy("waiter", deliverytest.CappedWaiter), s.InstallInto,
				deliverytest.WithLimits(func(a *delivery.Account) { a.MaxPerSecond = 100 }), func(c *delivery.Config, _ map[string]string) {
					c.Claims, c.Caps, c.Rates = claims.NewRedis(run, "ledger"), caps.NewRedis(run, "ledger"), rates.NewRedis(run, "ledger")
					c.RedisMonitor, c.Log = refusingStore{s, run}, slog.New(slog.NewTextHandler(&log, nil))
				})
			w.WantSent("alert", "a")
			waits := w.Accept(deliverytest.NewRequest("waiter", "b")).ID
			deliverytest.WaitUntil(t, "it waits", func() bool { return w.ReadStored(waits).Reason == notifier.ReasonRedisDown })
			deliverytest.WaitUntil(t, "redis_refuses is reported", func() bool { return slices.Contains(w.ListDegraded(), "redis_refuses") })
			if got := deliverytest.SumGauge(t, s.Reg, "notifier_degraded", "redis_refuses"); got != 1 {
				t.Errorf("the gauge of redis_refuses is %v, want 1", got)
			}
			may("+")
			if d := w.WaitEnded(waits); d.Reason != notifier.ReasonCapped {
				t.Errorf("with permissions granted: got %s %s, want capped by the earlier send", d.State, d.Reason)
			}
			w.WantSent("nudge", "c")
			w.Stop()
			if n := strings.Count(log.String(), "redis rejected rates/take.lua"); n != 1 {
				t.Errorf("the rejected script was logged %d times, want once:\n%s", n, log.String())
			}
		})
	}
}
