package claims_test

import (
	"crypto/rand"
	mrand "math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// BenchmarkRedis_Delivery measures the round trips and Redis CPU time per delivery with 100 in flight. A delivery makes
// four calls: acquire, spend caps (simulated by another claim), renew and write the tombstone. wait is the mean latency of the
// ledger and the provider.
func BenchmarkRedis_Delivery(b *testing.B) {
	for _, wait := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 25 * time.Millisecond} {
		b.Run("wait="+wait.String(), func(b *testing.B) {
			server := servertest.SharedRedis(b)
			busy := cpuTime(b, server.Client())
			trips := deliverMany(b, server.URL(), b.N, wait)
			busy = cpuTime(b, server.Client()) - busy
			b.ReportMetric(trips, "roundtrips/op")
			b.ReportMetric(busy.Seconds()*1e6/float64(b.N), "redis-µs/op")
		})
	}
}

// deliverMany simulates n deliveries and returns the mean round trips per delivery.
func deliverMany(tb testing.TB, url string, n int, wait time.Duration) float64 {
	tb.Helper()
	r := newRunner(tb, url)
	s := claims.NewRedis(r, ledgerID)
	const inFlight = 100
	run := rand.Text()
	var next atomic.Int64
	var all sync.WaitGroup
	for range inFlight {
		all.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				simulateDelivery(tb, s, run+strconv.FormatInt(i, 10), wait)
			}
		})
	}
	all.Wait()
	return float64(r.RoundTrips()) / float64(n)
}

func simulateDelivery(tb testing.TB, s *claims.Redis, key string, wait time.Duration) {
	c := claims.Claim{Key: key, Fence: 1, Owner: owner}
	pause := func() {
		if wait > 0 {
			<-time.After(mrand.N(2 * wait)) // jitter keeps the workers out of step
		}
	}
	if a, err := s.Acquire(tb.Context(), c, 10*time.Second); err != nil || a.Status != claims.StatusGranted {
		tb.Errorf("acquire: %+v, %v", a, err)
	}
	caps := claims.Claim{Key: key + "/caps", Fence: 1, Owner: owner}
	if _, err := s.Acquire(tb.Context(), caps, 10*time.Second); err != nil {
		tb.Errorf("caps: %v", err)
	}
	if ours, err := s.Renew(tb.Context(), c, 10*time.Second); err != nil || !ours {
		tb.Errorf("renew: %v, %v", ours, err)
	}
	pause() // the ledger commits the permit
	pause() // the provider responds
	if err := s.WriteTombstone(tb.Context(), c, "sent", 10*time.Second); err != nil {
		tb.Errorf("write tombstone: %v", err)
	}
}

func cpuTime(tb testing.TB, client *redis.Client) time.Duration {
	tb.Helper()
	all := readInfo(tb, client)
	return time.Duration(1e9 * (infoNumber(tb, all, "used_cpu_user:") + infoNumber(tb, all, "used_cpu_sys:")))
}
