package redisaudit

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// startAudit makes a node's first checks, and fills an empty Redis.
func startAudit(t *testing.T, url string) *Audit {
	t.Helper()
	a := newAudit(t, url)
	if _, err := a.Audit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Intact(t.Context()); err != nil {
		t.Fatal(err)
	}
	markFilled(t, a)
	return a
}

func wantRestarted(t *testing.T, a *Audit, want bool) {
	t.Helper()
	if got, err := a.Restarted(t.Context()); err != nil || got != want {
		t.Fatalf("got restarted %t, %v; want %t", got, err, want)
	}
}

func restart(t *testing.T, server *servertest.Redis, a *Audit) {
	t.Helper()
	_ = server.Restart() // servertest fails the test on errors
	awaitRecovery(t, a)
	wantIntact(t, a, true)
}

func TestRestarted_UntilAnyProcessHasRebuilt(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	running := startAudit(t, server.URL())
	wantRestarted(t, running, false)
	restart(t, server, running)
	wantRestarted(t, running, true) // without waiting for the next Audit
	wantRestarted(t, running, true)
	started := startAudit(t, server.URL())
	wantRestarted(t, started, true)
	markFilled(t, started)
	wantRestarted(t, started, false)
	wantRestarted(t, running, false)
}

func TestRestarted_SecondRestartIsDeferred(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a := startAudit(t, server.URL())
	wantRestarted(t, a, false)
	restart(t, server, a)
	wantRestarted(t, a, true)
	markFilled(t, a)
	restart(t, server, a)
	wantRestarted(t, a, false)
	wantRestarted(t, startAudit(t, server.URL()), false)
	if left := time.Until(a.runs.deferredUntil); left <= 0 || left > 10*time.Minute {
		t.Errorf("deferred by %v, want up to ten minutes", left)
	}

	mustRunCommand(t, server.Client(), "del", a.key("rebuilt"))
	a.runs.deferredUntil = time.Now()
	wantRestarted(t, a, true)
}

func TestRestarted_AfterAFlush(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a := startAudit(t, server.URL())
	wantRestarted(t, a, false)
	_ = server.Flush()
	wantIntact(t, a, false)
	wantRestarted(t, a, false)
	markFilled(t, a)
	restart(t, server, a)
	wantRestarted(t, a, true)
}

// The key can be evicted, or be newer than the snapshot.
func TestRestarted_WithoutTheStoredRunIDs(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a := startAudit(t, server.URL())
	wantRestarted(t, a, false)
	mustRunCommand(t, server.Client(), "del", a.key("runs"))
	wantRestarted(t, a, false)
	restart(t, server, a)
	wantRestarted(t, a, true)
	wantRestarted(t, startAudit(t, server.URL()), true)
	markFilled(t, a)
	wantRestarted(t, a, false)
}

// The shards of a cluster respond in any order.
func TestRestarted_IgnoresTheOrderOfShards(t *testing.T) {
	t.Parallel()
	a := startAudit(t, servertest.NewRedis(t).URL())
	a.hasReconnected() // so that Restarted keeps the run IDs below
	for _, ids := range [][]string{{"a", "b"}, {"b", "a"}} {
		a.setRunning(ids)
		wantRestarted(t, a, false)
	}
}

func TestRestarted_InfoDenied(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t, "--user", "default", "on", "nopass", "~*", "&*", "+@all", "--user", "limited", "on", ">secret", "~*", "+@all", "-info")
	a := startAudit(t, strings.Replace(server.URL(), "redis://", "redis://limited:secret@", 1))
	wantRestarted(t, a, false)
	restart(t, server, a)
	wantRestarted(t, a, false)
	if got := a.Refused(); len(got) != 0 {
		t.Errorf("got rejections %q, want none", got)
	}
}

func TestRestarted_EachShard(t *testing.T) {
	t.Parallel()
	cluster := servertest.NewRedisCluster(t)
	a := startAudit(t, cluster.URL())
	wantRestarted(t, a, false)
	for _, server := range cluster.Nodes() {
		_ = server.Restart()
		_ = cluster.AwaitOK(t.Context())
		a = startAudit(t, cluster.URL())
		wantRestarted(t, a, true)
		markFilled(t, a)
		wantRestarted(t, a, false)
		mustRunCommand(t, a.client, "del", a.key("rebuilt"))
	}
}

// Each second, an idle node runs two scripts with two commands each.
func TestIdleNode_Commands(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a := startAudit(t, server.AsNode(t, "../../../deploy/redis.conf"))
	mark := ""
	check := func() {
		wantIntact(t, a, true)
		wantRestarted(t, a, false)
		wantMark(t, a, mark, mark+"1", mark+"1")
		mark += "1"
	}
	check()
	mustRunCommand(t, server.Client(), "config", "resetstat")
	check()
	const want = "7" // including RESETSTAT
	if got := parseInfo(server.Client().Info(t.Context(), "stats").Val())["total_commands_processed"]; got != want {
		t.Errorf("got %s commands, want %s:\n%s", got, want, server.Client().Info(t.Context(), "commandstats").Val())
	}
}
