package delivery_test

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
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// redisConf defines the Redis user that nodes use in production.
const redisConf = "../deploy/redis.conf"

// refusingStore is a fake store that reports the commands a real Redis rejects.
type refusingStore struct {
	*sharedStore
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
			client, err := redisscript.Open(server.AsNode(t, redisConf))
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
			s, run := newSharedStore(), redisscript.NewRunner(client)
			w := newWorld(t, withPolicy("alert", cappedAlert), withPolicy("waiter", cappedWaiter), s.installInto,
				withLimits(func(a *delivery.Account) { a.MaxPerSecond = 100 }), func(c *delivery.Config, _ map[string]string) {
					c.Claims, c.Caps, c.Rates = claims.NewRedis(run, "ledger"), caps.NewRedis(run, "ledger"), rates.NewRedis(run, "ledger")
					c.RedisMonitor, c.Log = refusingStore{s, run}, slog.New(slog.NewTextHandler(&log, nil))
				})
			w.wantSent("alert", "a")
			waits := w.accept(newRequest("waiter", "b")).ID
			waitUntil(t, "it waits", func() bool { return w.readStored(waits).Reason == notifier.ReasonRedisDown })
			waitUntil(t, "redis_refuses is reported", func() bool { return slices.Contains(w.listDegraded(), "redis_refuses") })
			if got := sumGauge(t, s.reg, "notifier_degraded", "redis_refuses"); got != 1 {
				t.Errorf("the gauge of redis_refuses is %v, want 1", got)
			}
			may("+")
			if d := w.waitEnded(waits); d.Reason != notifier.ReasonCapped {
				t.Errorf("with permissions granted: got %s %s, want capped by the earlier send", d.State, d.Reason)
			}
			w.wantSent("nudge", "c")
			w.stop()
			if n := strings.Count(log.String(), "redis rejected rates/take.lua"); n != 1 {
				t.Errorf("the rejected script was logged %d times, want once:\n%s", n, log.String())
			}
		})
	}
}
