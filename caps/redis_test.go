package caps_test

import (
	"crypto/rand"
	"flag"
	"testing"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/testkit/capstest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// The suite mostly waits, so more tests can run in parallel than there are CPUs.
func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", "32"); err != nil {
		panic(err)
	}
	servertest.Main(m)
}

// openStore returns a store with its own client and a random prefix.
func openStore(tb testing.TB, url string) *caps.Redis {
	tb.Helper()
	client, err := redisscript.Open(url)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = client.Close() })
	return caps.NewRedis(redisscript.NewRunner(client).Patient(time.Minute), rand.Text())
}

func runSuite(t *testing.T, url string) {
	capstest.Run(t, func(t *testing.T, test func(*testing.T, capstest.Subject)) {
		test(t, capstest.Subject{
			Caps: openStore(t, url),
			Pass: func(d time.Duration) { <-time.After(d + 2*time.Millisecond) }, // Redis rounds to milliseconds
		})
	})
}

// The suite runs as the production ACL user.
func TestRedis(t *testing.T) {
	t.Parallel()
	const conf = "../deploy/redis.conf"
	t.Run("standalone", func(t *testing.T) {
		t.Parallel()
		runSuite(t, servertest.SharedRedis(t).AsNode(t, conf))
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		runSuite(t, servertest.NewRedisCluster(t).AsNode(t, conf))
	})
}
