package redisjournal

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// connectAsNode returns a client with the permissions of deploy/redis.conf, changed by the given ACL rules.
func connectAsNode(t *testing.T, server *servertest.Redis, rules ...string) *redis.Client {
	t.Helper()
	options, err := redis.ParseURL(server.AsNode(t, "../../../deploy/redis.conf"))
	noError(t, err)
	noError(t, server.Client().ACLSetUser(t.Context(), options.Username, rules...).Err())
	client := redis.NewClient(options)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func isRefusal(err error) bool { return err != nil && !errors.Is(err, journal.ErrUnreachable) }

func TestCheck(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	for _, rule := range []string{"+xadd", "-xadd", "-xdel", "-xlen", "-xrange", "-xtrim"} {
		err := Check(t.Context(), connectAsNode(t, server, rule))
		if rule == "+xadd" {
			noError(t, err)
		} else if !isRefusal(err) {
			t.Errorf("%s: got %v, want a refusal", rule, err)
		}
		testkit.Eventually(t, "no key remains with "+rule, func() bool {
			keys, err := server.Client().Keys(t.Context(), "*").Result()
			return len(keys) == 0 && err == nil
		})
	}
}

func TestLog_WithoutStreamCommands(t *testing.T) {
	t.Parallel()
	l := newStore(connectAsNode(t, servertest.NewRedis(t), "-@stream"), "ledger", 0)("")
	_, appendErr := l.Append(t.Context(), sends, nil)
	_, headErr := l.Head(t.Context())
	_, _, beatErr := l.Beat(t.Context(), 0)
	for call, err := range map[string]error{"Append": appendErr, "Head": headErr, "Beat": beatErr,
		"Read": l.Read(t.Context(), sends, 0, nil), "DeleteUnstored": l.DeleteUnstored(t.Context(), 1)} {
		if !isRefusal(err) {
			t.Errorf("%s: got %v, want a refusal", call, err)
		}
	}
}

func TestLog_StoppedServer(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	noError(t, server.Kill())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := newStore(server.Client(), "ledger", 0)("").Append(ctx, sends, nil)
	for _, err := range []error{err, Check(ctx, server.Client())} {
		if !errors.Is(err, journal.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
	}
}

func TestLog_EvictedKey(t *testing.T) {
	t.Parallel()
	client := servertest.NewRedis(t).Client()
	for name, next := range map[string]func(testLog){
		"heartbeat":            func(l testLog) { l.beat() },
		"append":               func(l testLog) { l.add(sends, 1, 1); l.add(choices, 1, 1) },
		"append and heartbeat": func(l testLog) { l.add(sends, 1, 1); l.add(choices, 1, 1); l.beat() },
		"nothing":              func(testLog) {},
	} {
		for _, part := range []journal.Part{sends, choices} {
			l := testLog{newStore(client, name+string(part), 0)(""), t}
			l.beat()
			lost := l.add(part, 2, 1)
			noError(t, client.Del(t.Context(), l.Log.(*log).stream(part)).Err())
			next(l)
			if start := l.head().Start; start < lost[1] {
				t.Errorf("%s, then %s: got the start %d, which hides the loss of %d", part, name, start, lost[1])
			}
		}
	}
}

func TestLimits_Defaults(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	for _, c := range []struct {
		maxMemory, rule  string
		configured, want int64
	}{
		{"0", "+info", 0, 32_000_000},
		{"400000000", "+info", 0, 100_000_000},
		{"2000000000", "+info", 0, 256_000_000},
		{"400000000", "+info", 5000, 5000},
		{"400000000", "-info", 0, 32_000_000},
	} {
		noError(t, server.Client().ConfigSet(t.Context(), "maxmemory", c.maxMemory).Err())
		limits := &sizeLimits{client: connectAsNode(t, server, c.rule), configured: c.configured}
		wantEqual(t, "limit with maxmemory "+c.maxMemory+" "+c.rule, limits.current(t.Context(), "key"), c.want)
	}
}

func TestLog_CrowdedServer(t *testing.T) {
	t.Parallel()
	client := servertest.NewRedis(t).Client()
	l := testLog{newStore(client, "ledger", testMaxSize)(""), t}
	noError(t, client.SetRange(t.Context(), "filler", 20<<20, "x").Err())
	setUsedPercent := func(percent int64) {
		used, err := strconv.ParseInt(client.InfoMap(t.Context(), "memory").Item("Memory", "used_memory"), 10, 64)
		noError(t, err)
		noError(t, client.ConfigSet(t.Context(), "maxmemory", strconv.FormatInt(used*100/percent, 10)).Err())
		l.Log.(*log).limits.readAt = time.Time{}
		l.beat()
	}
	setUsedPercent(60)
	all := l.add(sends, 20, entrySize)
	l.beat()
	setUsedPercent(85)
	wantEqual(t, "entries before any growth", l.read(sends, 0), all)

	all = append(all, l.add(sends, 5, entrySize)...)
	l.beat()
	l.wantTrimmed(sends, all, 20, 20)

	setUsedPercent(60)
	all = append(all, l.add(sends, 5, entrySize)...)
	l.beat()
	l.wantTrimmed(sends, all, 25, 25)

	setUsedPercent(95)
	if size := int64(len(l.read(sends, 0))) * entrySize; size > journal.MinSize(testMaxSize) {
		t.Errorf("got %d bytes on a nearly full server, want at most %d", size, journal.MinSize(testMaxSize))
	}
}

func newStore(client redis.UniversalClient, ledgerID string, maxSize int64) journal.Store {
	return New(client, redisscript.NewRunner(client), ledgerID, maxSize)
}
