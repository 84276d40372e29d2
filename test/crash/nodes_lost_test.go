package crash

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func startSingleNode(t *testing.T, sim *simulate.Server, redis *servertest.Redis) *e2e.Cluster {
	t.Helper()
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"claim_first": chaosPolicy(notifier.OrderClaimFirst, "1m")})
	database := e2e.LedgerDatabase(t)
	return e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, database, redis.URL())
}

// A node that starts after Redis lost its data reports the loss, whether or not another node detected it
// first.
func TestNodes_LaterNodesReportRedisDataLoss(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	for name, running := range map[string]bool{"while a node ran": true, "while none ran": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			redis := servertest.NewRedis(t)
			c := startSingleNode(t, sim, redis)
			s := c.Nodes[0]
			if _, err := s.Send(e2e.Message{Key: "a", Type: "claim_first", Recipient: "u", To: e2e.AddressesFor(sim, "apns", 1), Data: map[string]string{"text": "x"}}); err != nil {
				t.Fatal(err)
			}
			c.AwaitHealthy(t)
			if running {
				if err := redis.Flush(); err != nil {
					t.Fatal(err)
				}
				c.AwaitDegraded(t, "redis_data_lost")
				testkit.Eventually(t, "the caps are rebuilt", func() bool {
					parts, ready := s.ReadDegradedComponents()
					return ready && !slices.Contains(parts, "caps_rebuilding")
				})
			}
			s.Kill()
			if !running {
				if err := redis.RestartEmpty(); err != nil {
					t.Fatal(err)
				}
			}
			for range 2 {
				s.Start()
				if parts, ready := s.ReadDegradedComponents(); !ready || !slices.Contains(parts, "redis_data_lost") {
					t.Errorf("after a restart: ready %v and degraded %q, want redis_data_lost among them", ready, parts)
				}
				s.Kill()
			}
			left := redis.Client().PTTL(t.Context(), redis.Client().Keys(t.Context(), "*:lost").Val()[0]).Val()
			if left <= 0 || left > 15*time.Minute {
				t.Errorf("it is to be said for another %v, want at most the longest tombstone", left)
			}
		})
	}
}
