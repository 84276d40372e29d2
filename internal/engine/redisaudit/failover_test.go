package redisaudit

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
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

// A primary without slots stores no data, so it neither fails the audit, nor counts as a restart, nor blocks a password
// rotation. Redis 7.0 lists a failed primary that way after a failover, until it rejoins.
func TestAudit_ClusterPrimaryWithoutSlots(t *testing.T) {
	t.Parallel()
	cluster := servertest.NewRedisCluster(t, "--cluster-allow-replica-migration", "no", "--repl-diskless-sync-delay", "0")
	spare, other, primary := cluster.Nodes()[0], cluster.Nodes()[1], cluster.Nodes()[2]
	client, login, err := redisscript.OpenWithLogin(cluster.URL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	a := New(client, ledger)
	wantPrimaries := func(stage string, primaries ...*servertest.Redis) {
		var ids []string
		for _, p := range primaries {
			ids = append(ids, parseInfo(p.Client().Info(t.Context()).Val())["run_id"])
		}
		slices.Sort(ids)
		if faults, err := a.Audit(t.Context()); err != nil || len(faults) > 0 {
			t.Errorf("%s: got faults %q and error %v, want none", stage, faults, err)
		}
		if want := strings.Join(ids, " "); a.runs.running != want {
			t.Errorf("%s: got run IDs %q, want %q", stage, a.runs.running, want)
		}
		if err := login.Set(t.Context(), cluster.URL()); err != nil {
			t.Errorf("%s: %v", stage, err)
		}
	}

	// The last node has the highest epoch, so the others accept its claim to the first node's slots.
	primaryID := primary.Client().ClusterMyID(t.Context()).Val()
	pipe := primary.Client().Pipeline()
	for slot := range slots / len(cluster.Nodes()) {
		pipe.Do(t.Context(), "cluster", "setslot", slot, "node", primaryID)
	}
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitNoSlots(t, spare, cluster.Nodes()...)
	wantPrimaries("empty primary", other, primary)

	mustRunCommand(t, spare.Client(), "cluster", "replicate", primaryID)
	awaitReplication(t, spare, "master_link_status:up")
	if err := primary.Kill(); err != nil {
		t.Fatal(err)
	}
	mustRunCommand(t, spare.Client(), "cluster", "failover", "takeover")
	awaitNoSlots(t, primary, spare, other)
	wantPrimaries("failover", other, spare)
}

// awaitNoSlots waits until each observer reports that node is the primary of no slot.
func awaitNoSlots(t *testing.T, node *servertest.Redis, observers ...*servertest.Redis) {
	t.Helper()
	isOwned := func(s redis.ClusterSlot) bool { return s.Nodes[0].Addr == node.Addr() }
	for _, o := range observers {
		for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			//lint:ignore SA1019 nodes read the topology with this command
			ranges, err := o.Client().ClusterSlots(t.Context()).Result()
			if err == nil && !slices.ContainsFunc(ranges, isOwned) {
				break
			}
			if time.Since(start) > time.Minute {
				t.Fatalf("%s still reports slots on %s: %v, %v", o.Addr(), node.Addr(), ranges, err)
			}
		}
	}
}
