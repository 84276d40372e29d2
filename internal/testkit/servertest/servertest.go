// Package servertest starts private Redis, Postgres, PgBouncer and NATS servers for tests, on free
// loopback ports and in temporary directories. Tests can kill, pause, empty, restart and restore
// them, and inject network faults with a Proxy.
//
// A server is ready when it is returned, and never shares a port or directory with another, even
// across processes. It dies with the process that started it, and the next process removes any
// files that were left behind. The servers require no authentication. If a server is not installed,
// [Program] decides whether the test is skipped or fails.
//
// The New functions fail the test on error and clean up after it. The Start functions are for
// programs: they return errors, and the caller must call Stop. Methods return their error and also
// fail the test, if there is one, so tests can ignore the result.
package servertest

import (
	"os"
	"sync"
	"testing"

	"github.com/notifier/notifier/internal/testkit/parallel"
)

// shared holds the servers that all tests of the process use.
var shared struct {
	mu       sync.Mutex
	redis    *Redis
	cluster  *Cluster
	postgres *Postgres
}

// Main runs the tests of a package and stops the shared servers after them:
//
//	func TestMain(m *testing.M) { servertest.Main(m) }
//
// Without it, the servers still die with the process, but their directories remain until the next run.
//
// Unless -parallel is set, Main runs at most eight tests at once, so that they stay within the shared Postgres server's
// connection limit on any number of CPUs.
func Main(m *testing.M) {
	parallel.Limit()
	code := m.Run()
	StopShared()
	os.Exit(code)
}

// StopShared stops the shared servers and removes the process's temporary directory.
func StopShared() {
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.redis != nil {
		_ = shared.redis.Stop()
		shared.redis = nil
	}
	if shared.cluster != nil {
		_ = shared.cluster.Stop()
		shared.cluster = nil
	}
	if shared.postgres != nil {
		_ = shared.postgres.Stop()
		shared.postgres = nil
	}
	removeWorkspace()
}

// SharedRedis returns a server that all tests of the process share. Tests must use distinct keys
// and must not stop or reconfigure it.
func SharedRedis(tb testing.TB) *Redis {
	tb.Helper()
	Program(tb, "redis-server")
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.redis == nil {
		r, err := StartRedis()
		if err != nil {
			tb.Fatal(err)
		}
		shared.redis = r
	}
	view := *shared.redis
	view.tb = tb
	return &view
}

// SharedRedisCluster is like SharedRedis, for a cluster.
func SharedRedisCluster(tb testing.TB) *Cluster {
	tb.Helper()
	Program(tb, "redis-server")
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.cluster == nil {
		c, err := StartRedisCluster()
		if err != nil {
			tb.Fatal(err)
		}
		shared.cluster = c
	}
	view := *shared.cluster
	view.tb = tb
	return &view
}

// SharedPostgres returns a server that all tests of the process share. Each test must use its own
// Database and must not stop or reconfigure the server.
func SharedPostgres(tb testing.TB) *Postgres {
	tb.Helper()
	Program(tb, "postgres")
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.postgres == nil {
		// Compiling a query of all partitions takes far longer than running it on a test's few rows.
		p, err := StartPostgres("jit_above_cost=-1")
		if err != nil {
			tb.Fatal(err)
		}
		p.shared = true
		shared.postgres = p
	}
	view := *shared.postgres
	view.tb = tb
	return &view
}

// reportError fails the test, if there is one, and returns err.
func reportError(tb testing.TB, err error) error {
	if tb != nil && err != nil {
		tb.Helper()
		tb.Error(err)
	}
	return err
}
