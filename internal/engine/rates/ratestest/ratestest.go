// Package ratestest is the conformance suite for rate limit stores.
package ratestest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/rates"
)

// Rates is the interface that a store must implement.
type Rates interface {
	Take(ctx context.Context, p rates.Pace, n int) (rates.Slots, error)
}

// Subject is an initially empty store under test.
type Subject struct {
	Rates
	// Other is a second client of the same store, simulating another process.
	Other Rates
	// Pass advances the store's clock.
	Pass func(time.Duration)
	// Exact is true if only Pass advances the clock. Otherwise the suite checks upper and lower bounds instead of
	// exact values.
	Exact bool
}

// Frame creates a Subject, runs a test with it and cleans up.
type Frame func(t *testing.T, test func(t *testing.T, s Subject))

// Run runs every test in the suite, each with a new Subject.
func Run(t *testing.T, frame Frame) {
	for _, rule := range rules {
		t.Run(rule.name, func(t *testing.T) {
			t.Parallel()
			frame(t, func(t *testing.T, s Subject) { rule.test(script{t, s}) })
		})
	}
}

var rules = [...]struct {
	name string
	test func(script)
}{
	{"FirstSlotIsNow", testFirstSlotIsNow},
	{"DefaultLookahead", testDefaultLookahead},
	{"CustomLookahead", testCustomLookahead},
	{"IntervalBeyondLookahead", testIntervalBeyondLookahead},
	{"NoBurstAfterIdle", testNoBurstAfterIdle},
	{"IndependentKeys", testIndependentKeys},
	{"RaisedRate", testRaisedRate},
	{"ConcurrentCallers", testConcurrentCallers},
	{"InvalidArguments", testInvalidArguments},
	{"CancelledContext", testCancelledContext},
}

type script struct {
	*testing.T
	Subject
}

func newPace(every time.Duration) rates.Pace { return rates.Pace{Key: "apns/shop", Every: every} }

func (s script) mustTake(from Rates, p rates.Pace, n int) rates.Slots {
	s.Helper()
	got, err := from.Take(s.Context(), p, n)
	if err != nil {
		s.Fatalf("take %d: %v", n, err)
	}
	if got.N < 0 || got.N > n || got.N > 0 && got.Every != p.Every || got.N == 0 && got.First <= 0 {
		s.Fatalf("take %d, %v apart: got %+v", n, p.Every, got)
	}
	return got
}

// wantSlots checks that got has n slots, starting after the delay first. With a real clock, the first slot may start
// sooner and there may be more slots.
func (s script) wantSlots(got rates.Slots, n int, first time.Duration) {
	s.Helper()
	if s.Exact && (got.N != n || got.First != first) || got.N < n || got.First > first {
		s.Errorf("got %d slots from %v on, want %d from %v on", got.N, got.First, n, first)
	}
}

func testFirstSlotIsNow(s script) {
	s.wantSlots(s.mustTake(s, newPace(time.Minute), 1), 1, 0)
}

func testDefaultLookahead(s script) {
	p := newPace(100 * time.Millisecond) // at 0, 100 and 200 ms
	s.wantSlots(s.mustTake(s, p, 50), 3, 0)
	if !s.Exact {
		return // the rest needs an exact clock
	}
	s.wantSlots(s.mustTake(s.Other, p, 50), 0, 50*time.Millisecond)
	s.Pass(60 * time.Millisecond)
	s.wantSlots(s.mustTake(s, p, 50), 1, 240*time.Millisecond)
}

// Pace.Ahead overrides the default lookahead.
func testCustomLookahead(s script) {
	p := newPace(time.Minute)
	p.Ahead = 9 * time.Minute
	s.wantSlots(s.mustTake(s, p, 7), 7, 0)
	s.wantSlots(s.mustTake(s.Other, p, 7), 3, 7*time.Minute)
	if got := s.mustTake(s, p, 7); got.N != 0 {
		s.Errorf("got %d slots more, want none", got.N)
	}
}

func testIntervalBeyondLookahead(s script) {
	p := newPace(time.Hour)
	start := time.Now()
	s.wantSlots(s.mustTake(s, p, 5), 1, 0)
	got := s.mustTake(s.Other, p, 5)
	if most := p.Every - rates.Ahead; got.N != 0 || got.First > most || got.First < most-time.Since(start)-time.Millisecond {
		s.Errorf("got %+v, want none for %v", got, p.Every-rates.Ahead)
	}
}

func testNoBurstAfterIdle(s script) {
	p := newPace(50 * time.Millisecond)
	s.wantSlots(s.mustTake(s, p, 1), 1, 0)
	s.Pass(1500 * time.Millisecond)
	// The slots are at 0, 50 … 250 ms, regardless of the idle time.
	if got := s.mustTake(s, p, 1000); got.N != 6 || got.First != 0 {
		s.Errorf("after an idle time: got %+v, want 6 from now on", got)
	}
}

func testIndependentKeys(s script) {
	s.wantSlots(s.mustTake(s, newPace(time.Minute), 1), 1, 0)
	s.wantSlots(s.mustTake(s, rates.Pace{Key: "apns/shop2", Every: time.Minute}, 1), 1, 0)
}

// A raised rate applies without waiting for the old interval to pass.
func testRaisedRate(s script) {
	s.wantSlots(s.mustTake(s, newPace(time.Hour), 1), 1, 0)
	s.wantSlots(s.mustTake(s, newPace(100*time.Millisecond), 1), 1, rates.Ahead)
}

// Concurrent callers together get no more slots than the rate allows.
func testConcurrentCallers(s script) {
	const every, lasts, least = 5 * time.Millisecond, time.Second, 50
	var all sync.WaitGroup
	var mu sync.Mutex
	total := 0
	began := time.Now()
	for i := range 8 {
		from := s.Rates
		if i%2 == 1 {
			from = s.Other
		}
		all.Go(func() {
			enough := false
			for n := 1; time.Since(began) < lasts || !enough && time.Since(began) < time.Minute; n = n%7 + 1 {
				got := s.mustTake(from, newPace(every), n)
				mu.Lock()
				total += got.N
				enough = total >= least
				mu.Unlock()
				s.Pass(max(got.First, time.Millisecond))
			}
		})
	}
	all.Wait()
	took := time.Since(began)
	if most := int((took+rates.Ahead)/every) + 1; total > most {
		s.Errorf("got %d slots in %v, want at most %d", total, took, most)
	}
	if total < least {
		s.Errorf("got %d slots in %v, want %d or more", total, took, least)
	}
}

func testInvalidArguments(s script) {
	for _, tc := range []struct {
		p    rates.Pace
		n    int
		says string
	}{
		{rates.Pace{Every: time.Second}, 1, "key"},
		{rates.Pace{Key: "k"}, 1, "apart"},
		{rates.Pace{Key: "k", Every: -time.Second}, 1, "apart"},
		{rates.Pace{Key: "k", Every: 48 * time.Hour}, 1, "apart"},
		{rates.Pace{Key: "k", Every: time.Second, Ahead: -time.Second}, 1, "ahead"},
		{rates.Pace{Key: "k", Every: time.Second, Ahead: 48 * time.Hour}, 1, "ahead"},
		{rates.Pace{Key: "k", Every: time.Second}, 0, "1 or more"},
	} {
		if _, err := s.Take(s.Context(), tc.p, tc.n); err == nil || !strings.Contains(err.Error(), tc.says) {
			s.Errorf("%+v, %d: got %v, want an error that says %q", tc.p, tc.n, err, tc.says)
		}
	}
}

func testCancelledContext(s script) {
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	if _, err := s.Take(ctx, newPace(time.Minute), 1); !errors.Is(err, context.Canceled) {
		s.Errorf("got %v, want %v", err, context.Canceled)
	}
	s.wantSlots(s.mustTake(s, newPace(time.Minute), 1), 1, 0)
}
