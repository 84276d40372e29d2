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

// byScale returns full with the measure build tag, and little otherwise.
func byScale[T any](little, full T) T {
	if measured {
		return full
	}
	return little
}

// flood is a load generator that sends messages to each node in turn until it is stopped.
type flood struct {
	c       *cluster
	sim     *simulate.Server
	channel string
	stop    chan struct{}
	ended   sync.WaitGroup

	mu   sync.Mutex
	sent []floodMessage
	err  error
}

// newFlood returns a flood whose messages go to the simulator's addresses on one channel.
func newFlood(c *cluster, sim *simulate.Server, channel string) *flood {
	return &flood{c: c, sim: sim, channel: channel, stop: make(chan struct{})}
}

// floodMessage is a message that a node accepted.
type floodMessage struct {
	typ, id string
	// n is the recipient number, which determines the address.
	n        int
	at, done time.Time
}

// start sends one message of a type per interval, to recipients numbered from base. A request
// without a response is retried on the next node.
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
				m := message{Key: fmt.Sprintf("%s-%d", typ, n), Type: typ, Recipient: recipientOf(typ, n), To: addressesFor(f.sim, f.channel, n),
					Data: map[string]string{"text": "under load"}}
				at := time.Now()
				id, err := f.c.nodes[n%len(f.c.nodes)].sendWithFailover(f.c.nodes, m)
				f.mu.Lock()
				defer f.mu.Unlock()
				if err != nil {
					f.err = err
					return
				}
				f.sent = append(f.sent, floodMessage{typ, id, n, at, time.Now()})
			})
		}
	})
}

// recipientOf returns a distinct recipient for each n, except for the type "capped", which must hit
// its frequency cap.
func recipientOf(typ string, n int) string {
	if typ == "capped" {
		return typ
	}
	return fmt.Sprintf("%s_%d", typ, n)
}

// sendWithFailover sends a message to s, and retries on the other nodes until one responds.
func (s *server) sendWithFailover(others []*server, m message) (id string, err error) {
	n := slices.Index(others, s)
	for tries := range 600 {
		if id, _, err = others[(n+tries)%len(others)].post(m); err == nil || !strings.Contains(err.Error(), errNoResponse.Error()) {
			return id, err
		}
		<-time.After(20 * time.Millisecond)
	}
	return "", err
}

// span is a half-open time interval.
type span struct{ from, to time.Time }

func (s span) has(t time.Time) bool { return !t.Before(s.from) && t.Before(s.to) }

// sentDuring returns the messages of a type that were sent in an interval. An empty type matches all.
func (f *flood) sentDuring(typ string, in span) (out []floodMessage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sent {
		if (typ == "" || s.typ == typ) && in.has(s.at) {
			out = append(out, s)
		}
	}
	return out
}

// count returns the number of accepted messages of a type. An empty type matches all.
func (f *flood) count(typ string) int { return len(f.sentDuring(typ, span{to: time.Now()})) }

// end stops sending and waits for the outstanding responses.
func (f *flood) end(t testing.TB) {
	t.Helper()
	close(f.stop)
	f.ended.Wait()
	if f.err != nil {
		t.Fatal(f.err)
	}
}

func acceptP99(sent []floodMessage) time.Duration {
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

func medianDuration(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

// providerLatencies returns the time from request to provider for each message that has arrived.
func providerLatencies(entries []simulate.Entry, sent []floodMessage) (took []time.Duration) {
	at := make(map[int]time.Time, len(entries))
	for _, e := range entries {
		if n := recipientNumberOf(e.Address); at[n].IsZero() {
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

// parallelUnlessMeasured calls t.Parallel, except with the measure build tag, where other tests would distort
// latencies.
func parallelUnlessMeasured(t *testing.T) {
	if !measured {
		t.Parallel()
	}
}

// checkLatencyRatio fails a measured run if latency grew by more than 20%. before and after hold
// alternating rounds. It uses the median of their ratios, because background load varies.
func checkLatencyRatio(t testing.TB, what string, before, after []time.Duration) {
	t.Helper()
	if !measured {
		return
	}
	var ratios []float64
	for i := range before {
		ratios = append(ratios, float64(after[i])/float64(max(1, before[i])))
	}
	ratio, was, is := bench.Median(ratios), medianDuration(before), medianDuration(after)
	t.Logf("%s: %s before, %s after; × %.2f (medians of %d rounds: %.2f)", what,
		was.Round(10*time.Microsecond), is.Round(10*time.Microsecond), ratio, len(ratios), ratios)
	if ratio > 1.2 {
		t.Errorf("%s: × %.2f, %s after %s; want at most × 1.2", what, ratio, is, was)
	}
}

// recipientNumberOf returns the recipient number of an APNs token.
func recipientNumberOf(address string) (n int) {
	fmt.Sscanf(strings.TrimLeft(strings.TrimPrefix(address, "d"), "0"), "%x", &n)
	return n
}
