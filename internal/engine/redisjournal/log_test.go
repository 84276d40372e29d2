package redisjournal

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }

const (
	sends    = journal.PartSends
	choices  = journal.PartChoices
	unstored = journal.PartUnstored

	// A journal of testMaxSize holds just under 64 entries of entrySize.
	testMaxSize = 64_000
	entrySize   = 1000
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

// testLog fails its test on errors.
type testLog struct {
	journal.Log
	t *testing.T
}

func (l testLog) add(part journal.Part, n, size int) (all []journal.Position) {
	l.t.Helper()
	for range n {
		at, err := l.Append(l.t.Context(), part, make([]byte, size))
		noError(l.t, err)
		all = append(all, at)
	}
	return all
}

func (l testLog) read(part journal.Part, after journal.Position) (all []journal.Position) {
	l.t.Helper()
	noError(l.t, l.Read(l.t.Context(), part, after, func(at journal.Position, _ []byte) error {
		all = append(all, at)
		return nil
	}))
	return all
}

func (l testLog) beat() (previous, now journal.Position) {
	l.t.Helper()
	previous, now, err := l.Beat(l.t.Context(), 0)
	noError(l.t, err)
	return previous, now
}

func (l testLog) head() journal.Head {
	l.t.Helper()
	h, err := l.Head(l.t.Context())
	noError(l.t, err)
	return h
}

// wantTrimmed checks that a part has lost only its oldest entries, and that the journal starts after them.
func (l testLog) wantTrimmed(part journal.Part, all []journal.Position, atLeast, atMost int) {
	l.t.Helper()
	kept := l.read(part, 0)
	if len(kept) < atLeast || len(kept) > atMost {
		l.t.Fatalf("%s has %d entries, want %d to %d", part, len(kept), atLeast, atMost)
	}
	dropped := len(all) - len(kept)
	wantEqual(l.t, string(part), kept, all[dropped:])
	wantEqual(l.t, "start", l.head().Start, all[dropped-1])
}

// logCases is the conformance suite of journal.Log. Both journals are new, and have different names.
var logCases = map[string]func(t *testing.T, l, other testLog){
	"positions increase across parts and heartbeats": func(t *testing.T, l, _ testLog) {
		l.head()
		wantEqual(t, "last position of a new journal", l.head().Last, 0)
		all := slices.Concat(l.add(sends, 2, 1), l.add(choices, 2, 1), l.add(unstored, 2, 1))
		previous, now := l.beat()
		wantEqual(t, "position before the heartbeat", previous, all[5])
		all = append(all, now, l.add(sends, 1, 1)[0])
		wantEqual(t, "positions", all, slices.Compact(slices.Sorted(slices.Values(all))))
		h := l.head()
		wantEqual(t, "head", h, journal.Head{Start: all[0], Last: all[7], Beat: now, Now: h.Now})
	},
	"binary and empty entries": func(t *testing.T, l, _ testLog) {
		want := [][]byte{{0, 0xff, '\r', '\n'}, {}, []byte("last")}
		for _, part := range []journal.Part{sends, choices, unstored} {
			for _, data := range want {
				_, err := l.Append(t.Context(), part, data)
				noError(t, err)
			}
			var got [][]byte
			noError(t, l.Read(t.Context(), part, 0, func(_ journal.Position, data []byte) error {
				got = append(got, bytes.Clone(data))
				return nil
			}))
			wantEqual(t, string(part), got, want)
		}
	},
	"reading after a position": func(t *testing.T, l, _ testLog) {
		for part, n := range map[journal.Part]int{sends: readPage + 2, choices: 3, unstored: 3} {
			all := l.add(part, n, 1)
			wantEqual(t, "all entries", l.read(part, all[0]-1), all)
			for _, i := range []int{0, 1, n - 2, n - 1} {
				wantEqual(t, "later entries", l.read(part, all[i]), all[i+1:])
			}
			stop := errors.New("stop")
			if err := l.Read(t.Context(), part, 0, func(journal.Position, []byte) error { return stop }); !errors.Is(err, stop) {
				t.Errorf("%s: got %v, want the callback's error", part, err)
			}
		}
	},
	"deleting unstored entries": func(t *testing.T, l, _ testLog) {
		_, start := l.beat()
		all := l.add(unstored, 3, 10)
		for _, at := range []journal.Position{all[1], all[1], start} {
			noError(t, l.DeleteUnstored(t.Context(), at))
		}
		wantEqual(t, "entries", l.read(unstored, 0), []journal.Position{all[0], all[2]})
		noError(t, errors.Join(l.DeleteUnstored(t.Context(), all[2]), l.DeleteUnstored(t.Context(), all[0])))
		l.beat()
		wantEqual(t, "entries", l.read(unstored, 0), nil)
		wantEqual(t, "start", l.head().Start, start)
	},
	"unstored entries have a limit": func(t *testing.T, l, _ testLog) {
		for range 2 {
			all := l.add(unstored, 15, entrySize)
			if _, err := l.Append(t.Context(), unstored, make([]byte, entrySize)); !errors.Is(err, journal.ErrFull) {
				t.Fatalf("got %v, want ErrFull", err)
			}
			l.add(choices, 1, entrySize)
			wantEqual(t, "entries", l.read(unstored, 0), all)
			for _, at := range all {
				noError(t, l.DeleteUnstored(t.Context(), at))
			}
		}
	},
	"a journal below its limit is untouched": func(t *testing.T, l, _ testLog) {
		_, start := l.beat()
		all := slices.Concat(l.add(sends, 55, entrySize), l.add(choices, 5, entrySize))
		l.beat()
		wantEqual(t, "entries", slices.Concat(l.read(sends, 0), l.read(choices, 0)), all)
		wantEqual(t, "start", l.head().Start, start)
	},
	"a full journal drops sends, then choices, and no unstored entries": func(t *testing.T, l, _ testLog) {
		waiting := l.add(unstored, 2, entrySize)
		chosen := l.add(choices, 10, entrySize)
		sent := l.add(sends, 70, entrySize)
		l.beat()
		l.wantTrimmed(sends, sent, 48, 52)
		wantEqual(t, "choices", l.read(choices, 0), chosen)
		chosen = append(chosen, l.add(choices, 70, entrySize)...)
		l.beat()
		wantEqual(t, "sends", l.read(sends, 0), nil)
		l.wantTrimmed(choices, chosen, 58, 62)
		wantEqual(t, "unstored", l.read(unstored, 0), waiting)
	},
	"journals with different names are separate": func(t *testing.T, l, other testLog) {
		own := l.add(unstored, 1, 1)
		wantEqual(t, "the other's last position", other.head().Last, 0)
		wantEqual(t, "the other's entries", other.read(unstored, 0), nil)
		noError(t, other.DeleteUnstored(t.Context(), own[0]))
		wantEqual(t, "own entries", l.read(unstored, 0), own)
	},
}

func runLogCases(t *testing.T, open func(*testing.T) journal.Store) {
	for name, test := range logCases {
		t.Run(name, func(t *testing.T) {
			store := open(t)
			test(t, testLog{store(""), t}, testLog{store("copy"), t})
		})
	}
}

func TestLog_Files(t *testing.T) {
	t.Parallel()
	runLogCases(t, func(t *testing.T) journal.Store {
		return func(string) journal.Log {
			f := journal.NewFiles(t.TempDir(), testMaxSize, func() bool { return false })
			t.Cleanup(func() { noError(t, f.Close()) })
			return f
		}
	})
}

// The suite passes with the permissions of deploy/redis.conf.
func TestLog_Redis(t *testing.T) {
	t.Parallel()
	client := connectAsNode(t, servertest.NewRedis(t))
	runLogCases(t, func(*testing.T) journal.Store { return newStore(client, rand.Text(), testMaxSize) })
}

func TestLog_RedisCluster(t *testing.T) {
	t.Parallel()
	cluster := servertest.SharedRedisCluster(t)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{cluster.Nodes()[0].Addr()}})
	t.Cleanup(func() { _ = client.Close() })
	noError(t, Check(t.Context(), client))
	runLogCases(t, func(*testing.T) journal.Store { return newStore(client, rand.Text(), testMaxSize) })
}
