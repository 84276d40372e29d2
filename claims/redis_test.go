package claims_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit/claimstest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// Most of these tests only wait, so more of them can run in parallel than there are CPUs.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
	servertest.Main(m)
}

// conf is the production Redis configuration. The suite runs as the ACL user that it defines.
const conf = "../deploy/redis.conf"

func TestRedis(t *testing.T) {
	t.Parallel()
	r := newRunner(t, servertest.SharedRedis(t).AsNode(t, conf))
	runSuite(t, func(*testing.T) *redisscript.Runner { return r })
}

func TestRedis_Cluster(t *testing.T) {
	t.Parallel()
	r := newRunner(t, servertest.NewRedisCluster(t).AsNode(t, conf))
	runSuite(t, func(*testing.T) *redisscript.Runner { return r })
}

// The suite passes although every seventh reply or request is lost. Each test has its own proxy, because a
// loss closes the connection and fails all calls on it.
func TestRedis_LossyNetwork(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	var losses atomic.Int64
	t.Cleanup(func() { // runs after the parallel subtests
		t.Logf("%d losses", losses.Load())
		if losses.Load() < 100 {
			t.Errorf("only %d losses", losses.Load())
		}
	})
	runSuite(t, func(t *testing.T) *redisscript.Runner {
		proxy := servertest.NewProxy(t, server.Addr())
		stop, stopped := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(stopped)
			for n := 1; ; n++ {
				lose := proxy.DropReply
				if n%5 == 0 {
					lose = proxy.DropRequest
				}
				select {
				case <-lose(isClaimCall, 7):
					losses.Add(1)
				case <-stop:
					return
				}
			}
		}()
		t.Cleanup(func() { close(stop); <-stopped })
		return newRunner(t, proxy.URL(server.URL()))
	})
}

// isClaimCall reports whether a request is a claim script or the SET of Acquire's fast path.
func isClaimCall(request []byte) bool {
	return bytes.Contains(request, []byte("evalsha\r\n")) || bytes.Contains(request, []byte("\r\nset\r\n"))
}

func runSuite(t *testing.T, runner func(*testing.T) *redisscript.Runner) {
	claimstest.Run(t, func(t *testing.T, test func(*testing.T, claimstest.Subject)) {
		test(t, claimstest.Subject{
			Claims: retryingStore{claims.NewRedis(runner(t), rand.Text())},
			Pass:   func(d time.Duration) { <-time.After(d + 2*time.Millisecond) }, // Redis rounds to milliseconds
		})
	})
}

// retryingStore retries calls that time out, which can happen to a healthy Redis on a busy machine.
type retryingStore struct{ *claims.Redis }

func (s retryingStore) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (a claims.Answer, err error) {
	err = retryUnreachable(func() error { a, err = s.Redis.Acquire(ctx, c, ttl); return err })
	return a, err
}

func (s retryingStore) AcquireNext(ctx context.Context, key, owner string, ttl time.Duration) (a claims.Answer, err error) {
	err = retryUnreachable(func() error { a, err = s.Redis.AcquireNext(ctx, key, owner, ttl); return err })
	return a, err
}

func (s retryingStore) Renew(ctx context.Context, c claims.Claim, ttl time.Duration) (ours bool, err error) {
	err = retryUnreachable(func() error { ours, err = s.Redis.Renew(ctx, c, ttl); return err })
	return ours, err
}

func (s retryingStore) Release(ctx context.Context, c claims.Claim) error {
	return retryUnreachable(func() error { return s.Redis.Release(ctx, c) })
}

func (s retryingStore) WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error {
	return retryUnreachable(func() error { return s.Redis.WriteTombstone(ctx, c, outcome, ttl) })
}

// retryUnreachable retries call for up to a minute while Redis is unreachable.
func retryUnreachable(call func() error) error {
	for start := time.Now(); ; <-time.After(20 * time.Millisecond) {
		err := call()
		away := errors.Is(err, redisscript.ErrUnreachable) && !errors.Is(err, redisscript.ErrRefused)
		if !away || time.Since(start) > time.Minute {
			return err
		}
	}
}

func newRunner(tb testing.TB, url string) *redisscript.Runner {
	tb.Helper()
	client, err := redisscript.Open(url)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := client.Close(); err != nil {
			tb.Error(err)
		}
	})
	return redisscript.NewRunner(client)
}

// After a lost reply, each script's retry returns the same result and leaves the same state as a single call.
func TestRedis_LostReplyOfEach(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	proxy := servertest.NewProxy(t, server.Addr())
	near, far := newRunner(t, server.URL()), newRunner(t, proxy.URL(server.URL()))
	for name, steps := range lossCases() {
		run := func(r *redisscript.Runner, lossy bool) (answers []any) {
			prefix := rand.Text()
			s := claims.NewRedis(r, prefix)
			for i, do := range steps {
				var lost <-chan struct{}
				if lossy && i == len(steps)-1 {
					lost = proxy.DropReply(servertest.Contains(prefix), 1)
				}
				answers = append(answers, do(t, s))
				select {
				case <-lost:
				default:
					if lost != nil {
						t.Errorf("%s: no reply was lost", name)
					}
				}
			}
			// Read the final state through a newer attempt.
			return append(answers, acquireStep(newClaim(9, "z"))(t, s))
		}
		want, got := run(near, false), run(far, true)
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("%s: answer %d: got %+v, want %+v", name, i, got[i], want[i])
			}
		}
	}
}

// lossCases returns call sequences whose last call loses its reply.
func lossCases() map[string][]step {
	first, second := newClaim(1, "a"), newClaim(2, "b")
	return map[string][]step{
		"acquire":         {acquireStep(first)},
		"acquire held":    {acquireStep(first), acquireStep(second)},
		"acquire stale":   {acquireStep(second), acquireStep(first)},
		"acquire done":    {tombstoneStep(first, "sent"), acquireStep(second)},
		"next":            {acquireNextStep("a")},
		"next held":       {acquireStep(first), acquireNextStep("b")},
		"renew":           {acquireStep(first), renewStep(first)},
		"renew lost":      {acquireStep(second), renewStep(first)},
		"release":         {acquireStep(first), releaseStep(first)},
		"release other":   {acquireStep(second), releaseStep(first)},
		"write tombstone": {acquireStep(first), tombstoneStep(first, "sent")},
		"newer tombstone": {tombstoneStep(first, "unknown"), tombstoneStep(second, "sent")},
		"older tombstone": {tombstoneStep(second, "sent"), tombstoneStep(first, "unknown")},
	}
}

// step makes one call and returns the deterministic part of its result.
type step func(t *testing.T, s *claims.Redis) any

func newClaim(fence int64, owner string) claims.Claim {
	return claims.Claim{Key: "effect", Fence: fence, Owner: owner}
}

func normalizeAnswer(t *testing.T, a claims.Answer, err error) any {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
	if a.Fence > 1e12 {
		a.Fence = 0 // derived from the clock
	}
	a.Left, a.Age = a.Left.Round(time.Minute), a.Age.Round(time.Minute)
	return a
}

func acquireStep(c claims.Claim) step {
	return func(t *testing.T, s *claims.Redis) any {
		t.Helper()
		a, err := s.Acquire(t.Context(), c, time.Hour)
		return normalizeAnswer(t, a, err)
	}
}

func acquireNextStep(owner string) step {
	return func(t *testing.T, s *claims.Redis) any {
		t.Helper()
		a, err := s.AcquireNext(t.Context(), "effect", owner, time.Hour)
		return normalizeAnswer(t, a, err)
	}
}

func renewStep(c claims.Claim) step {
	return func(t *testing.T, s *claims.Redis) any {
		t.Helper()
		ours, err := s.Renew(t.Context(), c, 2*time.Hour)
		if err != nil {
			t.Error(err)
		}
		return ours
	}
}

func releaseStep(c claims.Claim) step {
	return func(t *testing.T, s *claims.Redis) any {
		t.Helper()
		if err := s.Release(t.Context(), c); err != nil {
			t.Error(err)
		}
		return nil
	}
}

func tombstoneStep(c claims.Claim, outcome string) step {
	return func(t *testing.T, s *claims.Redis) any {
		t.Helper()
		if err := s.WriteTombstone(t.Context(), c, outcome, 3*time.Hour); err != nil {
			t.Error(err)
		}
		return nil
	}
}

// Every key has the prefix, a hash tag and an expiry.
func TestRedis_Keys(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	s := claims.NewRedis(newRunner(t, server.URL()), "ledger")
	for _, do := range []step{acquireStep(newClaim(1, "a")), renewStep(newClaim(1, "a")), tombstoneStep(newClaim(1, "a"), "sent")} {
		do(t, s)
	}
	if _, err := s.AcquireNext(t.Context(), "another", "a", time.Hour); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Acquire(t.Context(), claims.Claim{Key: "short", Fence: 1, Owner: "a"}, 1); err != nil { // rounded up
		t.Fatal(err)
	}
	client := server.Client()
	keys, err := client.Keys(t.Context(), "*").Result()
	if err != nil || len(keys) < 3 {
		t.Fatalf("got %q, %v", keys, err)
	}
	for _, k := range keys {
		tag, rest, tagged := strings.Cut(k, "}")
		if !strings.HasPrefix(tag, "{ledger/") || !tagged || rest != "" && rest != ":f" {
			t.Errorf("the key %q has not the form {ledger/…}", k)
		}
		if left := client.PTTL(t.Context(), k).Val(); left == -1 {
			t.Errorf("the key %q never ends", k)
		}
	}
}

// Fences keep increasing if the server's clock is behind the last one.
func TestRedis_AcquireNextOverAClockThatIsBehind(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	prefix := rand.Text()
	s := claims.NewRedis(newRunner(t, server.URL()), prefix)
	acquireNextStep("a")(t, s)
	keys, err := server.Client().Keys(t.Context(), "{"+prefix+"/*:f").Result()
	if err != nil || len(keys) != 1 {
		t.Fatalf("the last fence is in %q, %v", keys, err)
	}
	ahead := time.Now().Add(24 * time.Hour).UnixMicro()
	if err := server.Client().Set(t.Context(), keys[0], ahead, time.Hour).Err(); err != nil {
		t.Fatal(err)
	}
	// Simulate the claim's expiry.
	if err := server.Client().Del(t.Context(), strings.TrimSuffix(keys[0], ":f")).Err(); err != nil {
		t.Fatal(err)
	}
	a, err := s.AcquireNext(t.Context(), "effect", "b", time.Hour)
	if err != nil || a.Fence != ahead+1 {
		t.Errorf("got %+v, %v, want fence %d", a, err, ahead+1)
	}
}

func TestRedis_Unreachable(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	s := claims.NewRedis(newRunner(t, server.URL()), "ledger")
	acquireStep(newClaim(1, "a"))(t, s)
	if err := server.Kill(); err != nil {
		t.Fatal(err)
	}
	_, acquired := s.Acquire(t.Context(), newClaim(2, "b"), time.Hour)
	_, next := s.AcquireNext(t.Context(), "effect", "b", time.Hour)
	_, renewed := s.Renew(t.Context(), newClaim(1, "a"), time.Hour)
	for _, err := range []error{
		acquired, next, renewed, s.Release(t.Context(), newClaim(1, "a")), s.WriteTombstone(t.Context(), newClaim(1, "a"), "sent", time.Hour),
	} {
		if !errors.Is(err, redisscript.ErrUnreachable) {
			t.Errorf("got %v, want %v", err, redisscript.ErrUnreachable)
		}
	}
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	awaitRecovery(t, s)
	a, err := s.Acquire(t.Context(), newClaim(2, "b"), time.Hour)
	if err != nil || a.Status != claims.StatusHeld {
		t.Errorf("after a restart with its data: got %+v, %v, want it held", a, err)
	}
	if err := server.RestartEmpty(); err != nil {
		t.Fatal(err)
	}
	awaitRecovery(t, s)
	if a, err = s.Acquire(t.Context(), newClaim(2, "b"), time.Hour); err != nil || a.Status != claims.StatusGranted {
		t.Errorf("after a restart without its data: got %+v, %v, want it granted", a, err)
	}
}

func awaitRecovery(t *testing.T, s *claims.Redis) {
	t.Helper()
	if _, err := (retryingStore{s}).Renew(t.Context(), newClaim(7, "nobody"), time.Second); err != nil {
		t.Fatal(err)
	}
}
