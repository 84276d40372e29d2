package redisaudit

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// movingName directs new connections to one server, as a DNS name does.
type movingName struct {
	server atomic.Pointer[servertest.Redis]
}

func (n *movingName) DialHook(dial redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, n.server.Load().Addr())
	}
}

func (*movingName) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (*movingName) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func awaitReplication(t *testing.T, r *servertest.Redis, want string) {
	t.Helper()
	for start := time.Now(); !strings.Contains(r.Client().Info(t.Context(), "replication").Val(), want); time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("%s never reported %s", r.Addr(), want)
		}
	}
}

// FAILOVER turns the primary into a replica without closing its connections.
func TestAudit_FollowsFailover(t *testing.T) {
	t.Parallel()
	old := servertest.NewRedis(t, "--repl-diskless-sync-delay", "0")
	next := servertest.NewRedis(t)
	host, port, _ := net.SplitHostPort(old.Addr())
	mustRunCommand(t, next.Client(), "replicaof", host, port)
	awaitReplication(t, old, "state=online")

	name := &movingName{}
	name.server.Store(old)
	a := newAudit(t, old.URL())
	a.client.AddHook(name)
	a.Accept(SettingAppendOnly)
	wantMark(t, a, "", "1", "1")
	wantFaults(t, a)

	mustRunCommand(t, old.Client(), "failover")
	awaitReplication(t, old, "master_failover_state:no-failover")
	wantFaults(t, a, "read-only replica")
	name.server.Store(next)
	wantMark(t, a, "1", "2", "2") // even an idle node stores its mark every second
	wantFaults(t, a)
}
