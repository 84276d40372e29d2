package caps

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// This verifies the Redis memory figures in README.md. The prefix is as long as a ledger ID.
func TestRedis_BytesPerScopeAndUnit(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const n, units, mostScope, mostUnit = 20_000, 9, 300, 80
	server := servertest.NewRedis(t)
	client := server.Client()
	r := NewRedis(redisscript.NewRunner(client).Patient(time.Minute), "0197f3a1-c9b0-7d8e-a5f2-3c1b6d4e8f90")
	records := func(from, to int) []Spent {
		var all []Spent
		for i := range n {
			c := Cap{Name: "c", Key: fmt.Sprintf("%064x", i), Slot: fmt.Sprintf("%08x", i), Limit: 100, Window: time.Hour}
			for u := from; u < to; u++ {
				all = append(all, Spent{Cap: c, Unit: "ntf_000000000000000000000000:apns:" + strconv.Itoa(u), Holder: "dlv_000000000000000000000000", At: time.Now()})
			}
		}
		return all
	}
	before := redisDataMemory(t, client)
	fill := func(from, to int) float64 {
		all := records(from, to)
		before := redisDataMemory(t, client)
		if err := r.FillAll(t.Context(), all); err != nil {
			t.Fatal(err)
		}
		return float64(redisDataMemory(t, client)-before) / n
	}
	scope := fill(0, 1)
	unit := fill(1, units) / (units - 1)
	t.Logf("%.0f bytes per scope with its first unit, %.0f per further unit; %d MB in all", scope, unit, (redisDataMemory(t, client)-before)>>20)
	if scope > mostScope || unit > mostUnit || scope < 100 || unit < 20 {
		t.Errorf("got %.0f bytes per scope and %.0f per unit, want at most %d and %d", scope, unit, mostScope, mostUnit)
	}
}

// redisDataMemory returns the memory used by a server's data, including its hash tables.
func redisDataMemory(t *testing.T, client redis.UniversalClient) int64 {
	t.Helper()
	is := readInfoSection(t, client, "memory")
	all, others := is["used_memory"], is["mem_clients_normal"]+is["mem_aof_buffer"]
	if all == 0 || others == 0 {
		t.Fatal("the server does not say what it uses")
	}
	return int64(all - others)
}

func cpuTime(b *testing.B, client redis.UniversalClient) time.Duration {
	b.Helper()
	is := readInfoSection(b, client, "cpu")
	return time.Duration(1e9 * (is["used_cpu_user"] + is["used_cpu_sys"]))
}

// readInfoSection returns the numeric fields of an INFO section.
func readInfoSection(tb testing.TB, client redis.UniversalClient, part string) map[string]float64 {
	tb.Helper()
	text, err := client.Info(tb.Context(), part).Result()
	if err != nil {
		tb.Fatal(err)
	}
	is := map[string]float64{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if n, err := strconv.ParseFloat(value, 64); err == nil {
			is[name] = n
		}
	}
	return is
}

func newBenchStore(b *testing.B) (redis.UniversalClient, *redisscript.Runner, *Redis) {
	b.Helper()
	client, err := redisscript.Open(servertest.NewRedis(b).URL())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = client.Close() })
	run := redisscript.NewRunner(client).Patient(time.Minute)
	return client, run, NewRedis(run, "0197f3a1-c9b0-7d8e-a5f2-3c1b6d4e8f90")
}

// Each call checks two caps, for one of 10,000 recipients. The concurrency is that of one provider account.
func BenchmarkRedis_Spend(b *testing.B) {
	client, run, r := newBenchStore(b)
	busy := cpuTime(b, client)
	var next atomic.Int64
	b.SetParallelism(50)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			i := int(next.Add(1))
			key := strconv.Itoa(i % 10_000)
			on := []Cap{
				{Name: "a", Key: key + "a", Slot: key, Limit: 3, Window: time.Hour},
				{Name: "b", Key: key + "b", Slot: key, Limit: 20, Window: 24 * time.Hour},
			}
			if _, err := r.Spend(b.Context(), strconv.Itoa(i), "h", on); err != nil {
				b.Error(err)
				return
			}
		}
	})
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "spends/s")
	b.ReportMetric(float64(run.RoundTrips())/float64(b.N), "trips/spend")
	b.ReportMetric((cpuTime(b, client)-busy).Seconds()*1e6/float64(b.N), "redis-µs/spend")
}

// This simulates a rebuild from the ledger, with four sends per recipient in time order.
func BenchmarkRedis_FillAll(b *testing.B) {
	_, _, r := newBenchStore(b)
	const batch = 10_000
	records := make([]Spent, 0, batch)
	start := time.Now().Add(-30 * time.Minute)
	b.ResetTimer()
	for i := range b.N {
		key := strconv.Itoa(i % (b.N/4 + 1))
		c := Cap{Name: "c", Key: key, Slot: key, Limit: 100, Window: time.Hour}
		records = append(records, Spent{Cap: c, Unit: strconv.Itoa(i), Holder: "h", At: start.Add(time.Duration(i))})
		if len(records) == batch || i == b.N-1 {
			if err := r.FillAll(b.Context(), records); err != nil {
				b.Fatal(err)
			}
			records = records[:0]
		}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "units/s")
}
