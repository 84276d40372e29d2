package redisaudit

import (
	"context"
	"crypto/rand"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func wantIntact(t *testing.T, a *Audit, want bool) {
	t.Helper()
	got, err := a.Intact(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Fatalf("got intact %v, want %v", got, want)
	}
}

func markFilled(t *testing.T, a *Audit) {
	t.Helper()
	if err := a.Filled(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// Every process detects a complete loss of data once, even if another has already rebuilt the data.
func TestIntact_LostData(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*servertest.Redis) error{
		"flushed":         (*servertest.Redis).Flush,
		"restarted empty": (*servertest.Redis).RestartEmpty,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.NewRedis(t)
			a, b := newAudit(t, server.URL()), newAudit(t, server.URL())
			wantIntact(t, a, false) // never filled
			markFilled(t, a)
			wantIntact(t, a, true)
			wantIntact(t, b, true)
			if err := lose(server); err != nil {
				t.Fatal(err)
			}
			awaitRecovery(t, a)
			wantIntact(t, a, false)
			wantIntact(t, a, false)
			markFilled(t, a)
			wantIntact(t, a, true)
			awaitRecovery(t, b)
			wantIntact(t, b, false)
			markFilled(t, b)
			wantIntact(t, b, true)
			wantIntact(t, a, true)
		})
	}
}

func awaitRecovery(t *testing.T, a *Audit) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		if _, err := a.Mark(ctx, "", ""); err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatal("the server does not answer")
		}
	}
}

func TestIntact_RestartedWithItsData(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a := newAudit(t, server.URL())
	wantIntact(t, a, false)
	markFilled(t, a)
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	awaitRecovery(t, a)
	wantIntact(t, a, true)
}

// A rebuild does not count as finished if its process dies, or if the data is lost again meanwhile.
func TestIntact_UnfinishedRebuild(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	dead, next := newAudit(t, server.URL()), newAudit(t, server.URL())
	wantIntact(t, dead, false)
	wantIntact(t, next, false)
	if err := server.Flush(); err != nil {
		t.Fatal(err)
	}
	markFilled(t, next)
	wantIntact(t, next, false)
	markFilled(t, next)
	wantIntact(t, next, true)
	wantIntact(t, newAudit(t, server.URL()), true)
}

func testFlushOfEachPrimary(t *testing.T, cluster *servertest.Cluster) {
	a := newAudit(t, cluster.URL())
	wantIntact(t, a, false)
	markFilled(t, a)
	for i, node := range cluster.Nodes() {
		wantIntact(t, a, true)
		if err := node.Flush(); err != nil {
			t.Fatal(err)
		}
		got, err := a.Intact(t.Context())
		if err != nil || got {
			t.Errorf("node %d was emptied: got intact %v, %v, want it noticed", i, got, err)
		}
		markFilled(t, a)
	}
}

func TestHashSlot_MatchesServer(t *testing.T) {
	t.Parallel()
	c := servertest.SharedRedisCluster(t).Nodes()[0].Client()
	for i := range 50 {
		tag := ledger + "/" + strconv.Itoa(i)
		want, err := c.ClusterKeySlot(t.Context(), "{"+tag+"}:marker").Result()
		if err != nil {
			t.Fatal(err)
		}
		if got := hashSlot(tag); int64(got) != want {
			t.Errorf("slot of %s: got %d, want %d", tag, got, want)
		}
	}
}

// A recorded loss is visible to other processes for the longest duration that any of them requested.
func TestLost_IsKeptForALimitedTime(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T) string{
		"server":  func(t *testing.T) string { return servertest.SharedRedis(t).URL() },
		"cluster": func(t *testing.T) string { return servertest.SharedRedisCluster(t).URL() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, id := open(t), rand.Text()
			a, b := New(openClient(t, url), id), New(openClient(t, url), id)
			want := func(a *Audit, lasts, atLeast, atMost time.Duration) {
				t.Helper()
				left, err := a.Lost(t.Context(), lasts)
				if err != nil || left < atLeast || left > atMost {
					t.Errorf("lost for %v: got %v left, %v, want %v to %v", lasts, left, err, atLeast, atMost)
				}
			}
			want(a, 0, 0, 0)
			want(a, time.Hour, time.Hour, time.Hour)
			want(b, 0, time.Minute+1, time.Hour)
			want(b, time.Minute, time.Minute+1, time.Hour)
			want(b, 2*time.Hour, 2*time.Hour, 2*time.Hour)
			want(New(openClient(t, url), "another"), 0, 0, 0)
		})
	}
}

func wantMark(t *testing.T, a *Audit, was, is, want string) {
	t.Helper()
	got, err := a.Mark(t.Context(), was, is)
	if err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("mark %q after %q: got %q, want %q", is, was, got, want)
	}
}

func TestMark_CompareAndSwap(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	a, b := newAudit(t, server.URL()), newAudit(t, server.URL())
	wantMark(t, a, "", "", "")
	wantMark(t, a, "", "1", "1")
	wantMark(t, a, "1", "2", "2")
	wantMark(t, a, "1", "2", "2") // a retry after a lost reply
	wantMark(t, b, "1", "3", "2")
	wantMark(t, b, "", "3", "2")
	wantMark(t, b, "", "", "2")
	wantMark(t, New(openClient(t, server.URL()), "another"), "", "", "")
	if ttl := server.Client().TTL(t.Context(), "{"+ledger+"}:mark").Val(); ttl != -1 {
		t.Errorf("the mark ends in %v, want never", ttl)
	}
	if err := server.Flush(); err != nil {
		t.Fatal(err)
	}
	wantMark(t, b, "2", "3", "3")
}

func TestMark_ConcurrentSwaps(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	a := New(openClient(t, server.URL()), rand.Text())
	wantMark(t, a, "", "0", "0")
	var all sync.WaitGroup
	got := make([]string, 20)
	for i := range got {
		all.Go(func() {
			var err error
			if got[i], err = a.Mark(t.Context(), "0", strconv.Itoa(i+1)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for i := range got {
		if got[i] != got[0] || got[i] == "0" {
			t.Errorf("got the marks %q, want one and the same", got)
			break
		}
	}
}

// The data-loss marker and the ledger's stored commit position survive a failover.
func TestSentinel_Failover(t *testing.T) {
	t.Parallel()
	pair := servertest.NewRedisSentinel(t)
	a := newAudit(t, pair.URL())
	wantIntact(t, a, false)
	markFilled(t, a)
	wantMark(t, a, "", "1", "1")
	if n, err := pair.Primary().Client().Wait(t.Context(), 1, time.Minute).Result(); n != 1 {
		t.Fatalf("the replica did not get the marker: %d, %v", n, err)
	}
	if err := pair.KillPrimary(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := pair.WaitPromoted(ctx); err != nil {
		t.Fatal(err)
	}
	awaitRecovery(t, a)
	wantIntact(t, a, true)
	wantMark(t, a, "", "", "1")
	wantFaults(t, a)
}

func TestIntact_FailsWhileAnyPrimaryIsFull(t *testing.T) {
	t.Parallel()
	cluster := servertest.NewRedisCluster(t)
	a := newAudit(t, cluster.URL())
	wantIntact(t, a, false)
	markFilled(t, a)
	for _, server := range cluster.Nodes() {
		setMaxMemory := func(bytes string) {
			if err := server.Client().ConfigSet(t.Context(), "maxmemory", bytes).Err(); err != nil {
				t.Fatal(err)
			}
		}
		setMaxMemory("1")
		if _, err := a.Intact(t.Context()); err == nil {
			t.Errorf("got no error while %s is full", server.Addr())
		}
		setMaxMemory("0")
		wantIntact(t, a, true)
	}
}
