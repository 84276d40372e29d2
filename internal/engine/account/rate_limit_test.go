package account

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/rates"
)

// rateLimitedCluster simulates nodes that share an account's rate limit. Their leases and calls
// take no time.
type rateLimitedCluster struct {
	t     *testing.T
	rates *flakyRates
	nodes []*Account
	calls map[notifier.Priority][]time.Time
	all   []time.Time
}

type flakyRates struct {
	Rates
	unavailable bool
}

func (s *flakyRates) Take(ctx context.Context, p rates.Pace, n int) (rates.Slots, error) {
	if s.unavailable {
		return rates.Slots{}, errors.New("away")
	}
	return s.Rates.Take(ctx, p, n)
}

func newRateLimitedCluster(t *testing.T, perSecond float64, nodes int) *rateLimitedCluster {
	p := &rateLimitedCluster{t: t, rates: &flakyRates{Rates: rates.NewMemory()}, calls: map[notifier.Priority][]time.Time{}}
	for range nodes {
		p.nodes = append(p.nodes, New(Limits{MaxInFlight: 10_000, MaxPerSecond: perSecond, Rates: p.rates, RateKey: "sms/main"}))
	}
	return p
}

// runDispatchers runs every node for a duration, with an endless backlog in the given lanes.
func (p *rateLimitedCluster) runDispatchers(lasts time.Duration, lanes ...notifier.Priority) {
	type wake struct{ at time.Time }
	next := make([]wake, len(p.nodes))
	for start := time.Now(); time.Since(start) < lasts; <-time.After(time.Millisecond) {
		for i, a := range p.nodes {
			for _, lane := range lanes {
				a.due[lane] = start
			}
			for !time.Now().Before(next[i].at) {
				does := a.Next()
				if does.Lease.N == 0 {
					if does.NeedsTokens {
						if err := a.RefillTokens(context.Background()); (err != nil) != p.rates.unavailable {
							p.t.Errorf("got %v from a store that is away: %v", err, p.rates.unavailable)
						}
						continue
					}
					next[i].at = time.Now().Add(does.Sleep)
					break
				}
				lane := does.Lease.Lane
				for range does.Lease.N {
					p.calls[lane] = append(p.calls[lane], time.Now())
					p.all = append(p.all, time.Now())
				}
				a.Leased(does.Lease, does.Lease.N)
				a.used[lane] -= does.Lease.N
			}
		}
	}
}

// checkRate fails the test if any one-second window contains too many calls.
func (p *rateLimitedCluster) checkRate(calls []time.Time, most int) {
	p.t.Helper()
	for i := range calls {
		if j := i + most; j < len(calls) && calls[j].Sub(calls[i]) < time.Second {
			p.t.Fatalf("more than %d calls in the second from %v on", most, calls[i].Sub(calls[0]))
		}
	}
}

func TestPace_NeverMoreInAnySecond(t *testing.T) {
	t.Parallel()
	for _, perSecond := range []int{1, 3, 4, 10, 50, 333, 2000} {
		for _, nodes := range []int{1, 3} {
			synctest.Test(t, func(t *testing.T) {
				const lasts = 10 * time.Second
				p := newRateLimitedCluster(t, float64(perSecond), nodes)
				p.runDispatchers(lasts, notifier.AllPriorities()...)
				<-time.After(time.Minute)
				p.runDispatchers(lasts, notifier.AllPriorities()...)
				p.checkRate(p.all, perSecond)
				if least := perSecond * 20 * 4 / 5; len(p.all) < least {
					t.Errorf("%d a second, %d nodes: got %d calls in 20 s, want %d or more", perSecond, nodes, len(p.all), least)
				}
			})
		}
	}
}

// A quarter of the rate is reserved for high priority, and no lower lane starves.
func TestPace_Lanes(t *testing.T) {
	t.Parallel()
	const high, normal, bulk = notifier.PriorityHigh, notifier.PriorityNormal, notifier.PriorityBulk
	synctest.Test(t, func(t *testing.T) {
		p := newRateLimitedCluster(t, 100, 1)
		p.runDispatchers(10*time.Second, normal, bulk)
		p.checkRate(p.all, 75)
		if n, b := len(p.calls[normal]), len(p.calls[bulk]); b < n/10 || b > n/6 {
			t.Errorf("got %d calls of normal and %d of bulk, want about an eighth", n, b)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		p := newRateLimitedCluster(t, 100, 1)
		p.runDispatchers(10*time.Second, high, normal, bulk)
		p.checkRate(p.all, 100)
		n := map[notifier.Priority]int{}
		for _, lane := range notifier.AllPriorities() {
			n[lane] = len(p.calls[lane])
		}
		if n[high] < 6*n[normal] || n[normal] < 50 || n[bulk] < 50 {
			t.Errorf("got %v, want high before all, and the others not without", n)
		}
	})
}

// Unused tokens can be put back and used until they expire.
func TestPace_GivenBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newRateLimiter("k", 1000)
		now := time.Now()
		p.shared.at, p.shared.n = now.Add(-20*time.Millisecond), 30
		lane := notifier.PriorityNormal
		ready := p.usableTokens(lane, now)
		if want := int(20*time.Millisecond/p.shared.every) + 1; ready != want {
			t.Fatalf("got %d ready, want %d", ready, want)
		}
		p.consumeTokens(lane, ready, now)
		if got := p.usableTokens(lane, now); got != 0 {
			t.Errorf("got %d ready after all were used, want none", got)
		}
		p.shared.consumeTokens(-5)
		if got := p.usableTokens(lane, now); got != 5 {
			t.Errorf("got %d ready after five were given back, want 5", got)
		}
		if got := p.usableTokens(lane, now.Add(tokenGrace+30*time.Millisecond)); got != 0 {
			t.Errorf("got %d ready when their time is over, want none", got)
		}
	})
}

func TestPace_StoreThatFailsStopsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newRateLimitedCluster(t, 100, 1)
		p.rates.unavailable = true
		p.runDispatchers(time.Second, notifier.PriorityNormal)
		if len(p.all) != 0 {
			t.Errorf("got %d calls without a start, want none", len(p.all))
		}
		p.rates.unavailable = false
		p.runDispatchers(time.Second, notifier.PriorityNormal)
		if len(p.all) < 50 {
			t.Errorf("got %d calls in the second after it came back, want 50 or more", len(p.all))
		}
	})
}
