package claims_test

import (
	"crypto/rand"
	"strconv"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestRedis_TombstoneOnSentinel(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	checkTombstoneLookups(t, servertest.NewRedisSentinel(t).URL())
}

func TestRedis_TombstoneOnCluster(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	checkTombstoneLookups(t, servertest.NewRedisCluster(t).AsNode(t, conf))
}

func TestRedis_Tombstone(t *testing.T) {
	t.Parallel()
	checkTombstoneLookups(t, servertest.SharedRedis(t).AsNode(t, conf))
}

func TestRedis_TombstoneWhenFull(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	s := retryingStore{claims.NewRedis(newRunner(t, server.AsNode(t, conf)), "ledger")}
	c := newClaim(1, "a")
	if err := s.WriteTombstone(t.Context(), c, "sent", time.Hour); err != nil {
		t.Fatal(err)
	}
	if err := server.Client().ConfigSet(t.Context(), "maxmemory", "1").Err(); err != nil {
		t.Fatal(err)
	}
	if got := readTombstone(t, s, c.Key); got.Outcome != "sent" {
		t.Errorf("got %+v, want the tombstone", got)
	}
}

// checkTombstoneLookups reads keys that are free, are claimed or have a tombstone. It uses enough keys to reach every shard.
func checkTombstoneLookups(t *testing.T, url string) {
	t.Helper()
	s := retryingStore{claims.NewRedis(newRunner(t, url), rand.Text())}
	for i := range 30 {
		c := claims.Claim{Key: strconv.Itoa(i), Fence: 7, Owner: "node"}
		if got := readTombstone(t, s, c.Key); got != (claims.Answer{}) {
			t.Fatalf("free key: got %+v, want no tombstone", got)
		}
		if got, err := s.Acquire(t.Context(), c, time.Hour); err != nil || got.Status != claims.StatusGranted {
			t.Fatalf("after a lookup: got %+v, %v, want the claim granted", got, err)
		}
		if got := readTombstone(t, s, c.Key); got != (claims.Answer{}) {
			t.Fatalf("claimed key: got %+v, want no tombstone", got)
		}
		if err := s.WriteTombstone(t.Context(), c, "sent", time.Hour); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Millisecond)
		got := readTombstone(t, s, c.Key)
		want := claims.Answer{Status: claims.StatusDone, By: c.Owner, Fence: c.Fence, Outcome: "sent", Age: got.Age, Left: got.Left}
		if got != want || got.Age <= 0 || got.Left >= time.Hour {
			t.Fatalf("key with a tombstone: got %+v, want its tombstone, aged and not extended", got)
		}
	}
}

func readTombstone(t *testing.T, s retryingStore, key string) (ans claims.Answer) {
	t.Helper()
	err := retryUnreachable(func() (err error) {
		ans, err = s.Tombstone(t.Context(), key)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return ans
}
