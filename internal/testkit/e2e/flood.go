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

// Flood is a load generator that sends messages to each node in turn until it is stopped.
type Flood struct {
	c       *Cluster
	sim     *simulate.Server
	channel string
	stop    chan struct{}
	ended   sync.WaitGroup

	mu   sync.Mutex
	Sent []FloodMessage
	err  error
}

// NewFlood returns a flood whose messages go to the simulator's addresses on one channel.
func NewFlood(c *Cluster, sim *simulate.Server, channel string) *Flood {
	return &Flood{c: c, sim: sim, channel: channel, stop: make(chan struct{})}
}

// FloodMessage is a message that a node accepted.
type FloodMessage struct {
	typ, ID string
	// N is the recipient number, which determines the address.
	N        int
	At, done time.Time
}

// Start sends one message of a type per interval, to recipients numbered from base. A request
// without a response is retried on the next node.
func (f *Flood) Start(typ string, every time.Duration, base int) {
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
				m := Message{Key: fmt.Sprintf("%s-%d", typ, n), Type: typ, Recipient: recipientOf(typ, n), To: AddressesFor(f.sim, f.channel, n),
					Data: map[string]string{"text": "under load"}}
				at := time.Now()
				id, err := f.c.Nodes[n%len(f.c.Nodes)].SendWithFailover(f.c.Nodes, m)
				f.mu.Lock()
				defer f.mu.Unlock()
				if err != nil {
					f.err = err
					return
				}
				f.Sent = append(f.Sent, FloodMessage{typ, id, n, at, time.Now()})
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

// SendWithFailover sends a message to s, and retries on the other nodes until one responds.
func (s *Server) SendWithFailover(others []*Server, m Message) (id string, err error) {
	n := slices.Index(others, s)
	for tries := range 600 {
		if id, _, err = others[(n+tries)%len(others)].Post(m); err == nil || !strings.Contains(err.Error(), ErrNoResponse.Error()) {
			return id, err
		}
		<-time.After(20 * time.Millisecond)
	}
	return "", err
}

// Span is a half-open time interval.
type Span struct{ From, To time.Time }

func (s Span) Has(t time.Time) bool { return !t.Before(s.From) && t.Before(s.To) }

// SentDuring returns the messages of a type that were sent in an interval. An empty type matches all.
func (f *Flood) SentDuring(typ string, in Span) (out []FloodMessage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.Sent {
		if (typ == "" || s.typ == typ) && in.Has(s.At) {
			out = append(out, s)
		}
	}
	return out
}

// Count returns the number of accepted messages of a type. An empty type matches all.
func (f *Flood) Count(typ string) int { return len(f.SentDuring(typ, Span{To: time.Now()})) }

// End stops sending and waits for the outstanding responses.
func (f *Flood) End(t testing.TB) {
	t.Helper()
	close(f.stop)
	f.ended.Wait()
	if f.err != nil {
		t.Fatal(f.err)
	}
}

func AcceptP99(sent []FloodMessage) time.Duration {
	var took []time.Duration
	for _, s := range sent {
		took = append(took, s.done.Sub(s.At))
	}
	return P99(took)
}

func P99(d []time.Duration) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[(len(d)-1)*99/100]
}

func MedianDuration(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

// ProviderLatencies returns the time from request to provider for each message that has arrived.
func ProviderLatencies(entries []simulate.Entry, sent []FloodMessage) (took []time.Duration) {
	at := make(map[int]time.Time, len(entries))
	for _, e := range entries {
		if n := RecipientNumberOf(e.Address); at[n].IsZero() {
			at[n] = e.Time
		}
	}
	for _, s := range sent {
		if got := at[s.N]; !got.IsZero() {
			took = append(took, got.Sub(s.At))
		}
	}
	return took
}

// CheckLatencyRatio fails a measured run if latency grew by more than 20%. before and after hold
// alternating rounds. It uses the median of their ratios, because background load varies.
func CheckLatencyRatio(t testing.TB, what string, before, after []time.Duration) {
	t.Helper()
	if !Measured {
		return
	}
	var ratios []float64
	for i := range before {
		ratios = append(ratios, float64(after[i])/float64(max(1, before[i])))
	}
	ratio, was, is := bench.Median(ratios), MedianDuration(before), MedianDuration(after)
	t.Logf("%s: %s before, %s after; × %.2f (medians of %d rounds: %.2f)", what,
		was.Round(10*time.Microsecond), is.Round(10*time.Microsecond), ratio, len(ratios), ratios)
	if ratio > 1.2 {
		t.Errorf("%s: × %.2f, %s after %s; want at most × 1.2", what, ratio, is, was)
	}
}

// RecipientNumberOf returns the recipient number of an APNs token.
func RecipientNumberOf(address string) (n int) {
	fmt.Sscanf(strings.TrimLeft(strings.TrimPrefix(address, "d"), "0"), "%x", &n)
	return n
}
