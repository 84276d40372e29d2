package rates_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/engine/rates/ratestest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// openStore returns a store with its own client, like a separate process.
func openStore(tb testing.TB, url, prefix string) *rates.Redis {
	tb.Helper()
	r, _ := openRunner(tb, url, prefix)
	return r
}

func openRunner(tb testing.TB, url, prefix string) (*rates.Redis, *redisscript.Runner) {
	tb.Helper()
	client, err := redisscript.Open(url)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = client.Close() })
	run := redisscript.NewRunner(client)
	return rates.NewRedis(run, prefix), run
}

func runSuite(t *testing.T, url string) {
	ratestest.Run(t, func(t *testing.T, test func(*testing.T, ratestest.Subject)) {
		prefix := rand.Text()
		r, run := openRunner(t, url, prefix)
		test(t, ratestest.Subject{Rates: r, Other: openStore(t, url, prefix), Pass: func(d time.Duration) { <-time.After(d) }})
		// Take returns no error when Redis rejects its script, so check for rejections here.
		if refused := run.Refused(); len(refused) > 0 {
			t.Error(refused)
		}
	})
}

// conf defines the production ACL user, which the suite runs as.
const conf = "../../../deploy/redis.conf"

func TestRedis(t *testing.T) {
	t.Parallel()
	t.Run("standalone", func(t *testing.T) {
		t.Parallel()
		runSuite(t, servertest.SharedRedis(t).AsNode(t, conf))
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		runSuite(t, servertest.NewRedisCluster(t).AsNode(t, conf))
	})
}

// The retry after a lost reply returns the same slots and reserves no more.
func TestRedis_LostReplyTakesOnce(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	proxy := servertest.NewProxy(t, server.Addr())
	prefix := rand.Text()
	p := rates.Pace{Key: "k", Every: time.Hour}
	// Load the script first, so that the dropped reply is the script's result and not a NOSCRIPT error.
	if _, err := openStore(t, server.URL(), "another").Take(t.Context(), p, 1); err != nil {
		t.Fatal(err)
	}
	lost := proxy.DropReply(servertest.Contains(prefix), 1)
	got, err := openStore(t, proxy.URL(server.URL()), prefix).Take(t.Context(), p, 1)
	if err != nil || got.N != 1 {
		t.Fatalf("got %+v, %v, want the one slot", got, err)
	}
	select {
	case <-lost:
	default:
		t.Fatal("no reply was lost")
	}
	if got, err := openStore(t, server.URL(), prefix).Take(t.Context(), p, 1); err != nil || got.N != 0 {
		t.Errorf("another process: got %+v, %v, want none", got, err)
	}
}

// While Redis is unavailable, each process is limited to its share of the rate.
func TestRedis_SharesWithoutRedis(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	p := rates.Pace{Key: "k", Every: 10 * time.Millisecond}
	var nodes []*rates.Redis
	for range 3 {
		nodes = append(nodes, openStore(t, server.URL(), "ledger"))
	}
	newcomer := openStore(t, server.URL(), "ledger")
	for range 2 { // after the second round, every node has counted the others
		for _, n := range nodes {
			if _, err := n.Take(t.Context(), p, 1); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := server.Stop(); err != nil {
		t.Fatal(err)
	}
	for i, n := range append(nodes, newcomer) {
		want := 3 * p.Every
		if n == newcomer {
			want = 4 * p.Every
		}
		if got, err := n.Take(t.Context(), p, 2); err != nil || got.N != 2 || got.Every != want {
			t.Errorf("node %d: got %+v, %v, want two slots %v apart", i, got, err, want)
		}
	}
}

// While Redis rejects the script, each process falls back to its share of the rate.
func TestRedis_SharesWhenRefused(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	r, run := openRunner(t, server.AsNode(t, conf), "ledger")
	p := rates.Pace{Key: "k", Every: 10 * time.Millisecond}
	for _, c := range []struct {
		right string
		every time.Duration
	}{{"-hgetall", 4 * p.Every}, {"+hgetall", p.Every}} {
		if err := server.Client().Do(t.Context(), "acl", "setuser", "node", c.right).Err(); err != nil {
			t.Fatal(err)
		}
		if got, err := r.Take(t.Context(), p, 2); err != nil || got.N != 2 || got.Every != c.every {
			t.Errorf("%s: got %+v, %v, want two slots %v apart", c.right, got, err, c.every)
		}
	}
	if refused := run.Refused(); len(refused) != 1 || !strings.Contains(refused[0].Error(), "rates/take.lua") {
		t.Errorf("refused are %v, want the script by its name", refused)
	}
}

// Each rate limit is stored in one key, which expires.
func TestRedis_KeysExpire(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	if _, err := openStore(t, server.URL(), "ledger}").Take(t.Context(), rates.Pace{Key: "apns/{shop}", Every: 40 * time.Second}, 1); err != nil {
		t.Fatal(err)
	}
	client := server.Client()
	keys, err := client.Keys(t.Context(), "*").Result()
	if err != nil || len(keys) != 1 || keys[0] != "{ledger)/rate/apns/(shop)}" {
		t.Fatalf("got the keys %q, %v, want one for the pace", keys, err)
	}
	if ttl, err := client.TTL(t.Context(), keys[0]).Result(); err != nil || ttl < time.Minute || ttl > 2*time.Minute {
		t.Errorf("it expires in %v, %v, want more than a minute: its next slot must be remembered", ttl, err)
	}
}
