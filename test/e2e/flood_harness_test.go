package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/tools/bench"
)

// sized is how much of something a test tries: little, or what the promise is
// measured with.
func sized[T any](little, full T) T {
	if measured {
		return full
	}
	return little
}

// flood sends messages of some types to all nodes, evenly, until it is stopped.
type flood struct {
	c     *cluster
	to    func(n int) map[string][]map[string]string
	stop  chan struct{}
	ended sync.WaitGroup

	mu   sync.Mutex
	sent []flooded
	err  error
}

type flooded struct {
	typ, id string
	// n is the number of its address.
	n        int
	at, done time.Time
}

// start sends one message of a type every so often, from a client of its own
// that says the same to the next node while it has no answer.
func (f *flood) start(typ string, every time.Duration, base int) {
	f.ended.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		var calls sync.WaitGroup
		defer calls.Wait()
		for n := base; ; n++ {
			select {
			case <-tick.C:
			case <-f.stop:
				return
			}
			calls.Go(func() {
				m := message{Key: fmt.Sprintf("%s-%d", typ, n), Type: typ, Recipient: recipientOf(typ, n), To: f.to(n),
					Data: map[string]string{"text": "under load"}}
				at := time.Now()
				id, err := f.c.nodes[n%len(f.c.nodes)].sendOr(f.c.nodes, m)
				f.mu.Lock()
				defer f.mu.Unlock()
				if err != nil {
					f.err = err
					return
				}
				f.sent = append(f.sent, flooded{typ, id, n, at, time.Now()})
			})
		}
	})
}

// recipientOf is who a message goes to: somebody else each time, but for the
// type that has a cap to run into.
func recipientOf(typ string, n int) string {
	if typ == "capped" {
		return typ
	}
	return fmt.Sprintf("%s_%d", typ, n)
}

// sendOr sends a message to one node, and to the others while it has no answer.
func (s *server) sendOr(others []*server, m message) (id string, err error) {
	n := slices.Index(others, s)
	for tries := 0; tries < 600; tries++ {
		if id, _, err = others[(n+tries)%len(others)].post(m); err == nil || !strings.Contains(err.Error(), errNoAnswer.Error()) {
			return id, err
		}
		<-time.After(20 * time.Millisecond)
	}
	return "", err
}

// span is a stretch of time.
type span struct{ from, to time.Time }

func (s span) has(t time.Time) bool { return !t.Before(s.from) && t.Before(s.to) }

// of are the messages of a type, or of any, that were sent in a stretch of time.
func (f *flood) of(typ string, in span) (out []flooded) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sent {
		if (typ == "" || s.typ == typ) && in.has(s.at) {
			out = append(out, s)
		}
	}
	return out
}

// count is how many of a type were accepted so far.
func (f *flood) count(typ string) int { return len(f.of(typ, span{to: time.Now()})) }

// end stops sending and waits for every answer.
func (f *flood) end(t testing.TB) {
	t.Helper()
	close(f.stop)
	f.ended.Wait()
	if f.err != nil {
		t.Fatal(f.err)
	}
}

// acceptP99 is the 99th percentile of the time that acceptances took.
func acceptP99(sent []flooded) time.Duration {
	var took []time.Duration
	for _, s := range sent {
		took = append(took, s.done.Sub(s.at))
	}
	return p99(took)
}

func p99(d []time.Duration) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[(len(d)-1)*99/100]
}

// middling is the median.
func middling(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

// onWire is how long messages took from their request to the provider, of those
// that it has.
func onWire(entries []simulate.Entry, sent []flooded) (took []time.Duration) {
	at := make(map[int]time.Time, len(entries))
	for _, e := range entries {
		if n := numberOf(e.Address); at[n].IsZero() {
			at[n] = e.Time
		}
	}
	for _, s := range sent {
		if got := at[s.n]; !got.IsZero() {
			took = append(took, got.Sub(s.at))
		}
	}
	return took
}

// alone has a test run by itself where latencies are held to their bounds, and
// beside all others elsewhere.
func alone(t *testing.T) {
	if !measured {
		t.Parallel()
	}
}

// withinTwenty holds a latency to twenty percent above what it was, where such
// things are measured. Both are the figures of rounds that took turns, and what
// counts is the middling round's ratio: other work on the machine comes and goes.
func withinTwenty(t testing.TB, what string, before, after []time.Duration) {
	t.Helper()
	if !measured {
		return
	}
	var ratios []float64
	for i := range before {
		ratios = append(ratios, float64(after[i])/float64(max(1, before[i])))
	}
	ratio, was, is := bench.Median(ratios), middling(before), middling(after)
	t.Logf("%s: %s before, %s after; × %.2f (medians of %d rounds: %.2f)", what,
		was.Round(10*time.Microsecond), is.Round(10*time.Microsecond), ratio, len(ratios), ratios)
	if ratio > 1.2 {
		t.Errorf("%s: × %.2f, %s after %s; want at most × 1.2", what, ratio, is, was)
	}
}

// numberOf is the number that a device's address was made from.
func numberOf(address string) (n int) {
	fmt.Sscanf(strings.TrimLeft(strings.TrimPrefix(address, "d"), "0"), "%x", &n)
	return n
}
