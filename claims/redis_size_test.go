package claims_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	ledgerID = "0197f3a1-c9b0-7d8e-9f00-3f5b8a6c1d2e"
	owner    = "JX5VSBQ4Y2M7KQ6P" // same format as in package delivery
)

// This verifies the Redis memory figures in README.md.
func TestRedis_BytesPerClaim(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const n = 25_000 // gives the hash tables the same load factor as 100,000
	alone := servertest.NewRedis(t, "--appendonly", "no", "--slowlog-log-slower-than", "-1")
	cluster := servertest.NewRedisCluster(t, "--appendonly", "no", "--slowlog-log-slower-than", "-1")
	clusterBytes := 260.0
	if strings.Contains(readInfo(t, alone.Client()), "redis_version:8.") {
		clusterBytes = 280
	}
	for name, c := range map[string]struct {
		url   string
		nodes []*servertest.Redis
		most  float64
	}{
		"one server": {alone.URL(), []*servertest.Redis{alone}, 215 * 1.05},
		"cluster":    {cluster.URL(), cluster.Nodes(), clusterBytes * 1.05},
	} {
		s := retryingStore{claims.NewRedis(newRunner(t, c.url), ledgerID)}
		empty := usedMemory(t, c.nodes)
		forEachClaim(t, n, func(ctx context.Context, c claims.Claim) error {
			_, err := s.Acquire(ctx, c, time.Hour)
			return err
		})
		perClaim := (usedMemory(t, c.nodes) - empty) / n
		forEachClaim(t, n, func(ctx context.Context, c claims.Claim) error { return s.WriteTombstone(ctx, c, "sent", time.Hour) })
		perTombstone := (usedMemory(t, c.nodes) - empty) / n
		t.Logf("%s: %.0f bytes per claim, %.0f per tombstone", name, perClaim, perTombstone)
		if perClaim > c.most || perTombstone > c.most {
			t.Errorf("%s: %.0f bytes per claim, %.0f per tombstone, want at most %.0f", name, perClaim, perTombstone, c.most)
		}
		keys := int64(0)
		for _, node := range c.nodes {
			keys += node.Client().DBSize(t.Context()).Val()
		}
		if keys != n {
			t.Errorf("%s: %d keys, want %d", name, keys, n)
		}
	}
}

func forEachClaim(t *testing.T, n int, do func(context.Context, claims.Claim) error) {
	t.Helper()
	var all sync.WaitGroup
	const at = 200
	for first := range at {
		all.Go(func() {
			for i := first; i < n; i += at {
				if err := do(t.Context(), claims.Claim{Key: fmt.Sprintf("%064x", i), Fence: 1, Owner: owner}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// usedMemory returns the memory that the servers use, excluding client connections.
func usedMemory(t *testing.T, nodes []*servertest.Redis) (sum float64) {
	t.Helper()
	for _, node := range nodes {
		// Read both numbers from one reply, because client memory changes constantly.
		all := readInfo(t, node.Client())
		sum += infoNumber(t, all, "used_memory:") - infoNumber(t, all, "mem_clients_normal:")
	}
	return sum
}

func readInfo(tb testing.TB, client *redis.Client) string {
	tb.Helper()
	all, err := client.Info(tb.Context(), "everything").Result()
	if err != nil {
		tb.Fatal(err)
	}
	return all
}

func infoNumber(tb testing.TB, info, name string) float64 {
	tb.Helper()
	_, rest, _ := strings.Cut(info, name)
	digits, _, _ := strings.Cut(rest, "\r")
	n, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		tb.Fatalf("%s: %v", name, err)
	}
	return n
}
