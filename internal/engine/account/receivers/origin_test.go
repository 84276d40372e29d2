package receivers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

func (s *Tracker) startAttempts(n int) (all []*Visit) {
	for range n {
		v := &Visit{Origin: "x"}
		s.Enter(v)
		go s.awaitAndBegin(v)
		all = append(all, v)
	}
	synctest.Wait()
	return all
}

// admittedVisits returns the attempts that may make their call.
func admittedVisits(all []*Visit) (in []*Visit) {
	for _, v := range all {
		if v.admitted && !v.Deferred() {
			in = append(in, v)
		}
	}
	return in
}

// A fast origin may use all slots, and a slow one a quarter. Until its first response, an origin is limited to the
// breaker's failure threshold, and further attempts wait only briefly.
func TestOrigins_Slots(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ slots, first, slow int }{{1, 1, 1}, {2, 1, 1}, {8, 2, 2}, {20, 5, 5}, {100, 5, 25}} {
		synctest.Test(t, func(t *testing.T) {
			want := func(what string, all []*Visit, want int) {
				t.Helper()
				if got := len(admittedVisits(all)); got != want {
					t.Errorf("%d slots, %s: %d may call, want %d", tc.slots, what, got, want)
				}
			}
			s := newTracker(tc.slots, 5)
			all := s.startAttempts(tc.slots)
			want("nobody knows yet", all, tc.first)
			s.finishAttempt(all[0], sentResult, 20*time.Millisecond)
			synctest.Wait()
			want("one was answered", all[1:], tc.slots-1)
			for _, v := range all[1:] {
				s.finishAttempt(v, sentResult, 20*time.Millisecond)
			}

			began := time.Now()
			all = s.startAttempts(tc.slots)
			time.Sleep(firstResponseWait)
			synctest.Wait()
			want("it hangs", all, tc.first)
			for _, v := range all[tc.first:] {
				if why, after := s.Deferral(v); !v.Deferred() || why != notifier.ReasonDue || after < minSlotDeferral {
					t.Errorf("got %s for %v, want due for %v or more", why, after, minSlotDeferral)
				}
				s.Leave(v)
			}
			if v := s.startAttempt("y"); v.Deferred() {
				t.Error("another receiver was put off")
			}
			time.Sleep(2*time.Second - time.Since(began))
			for _, v := range all[1:tc.first] {
				s.finishAttempt(v, sentResult, 2*time.Second)
			}
			if tc.first > 1 { // otherwise the idle origin has been evicted
				want("slow", s.startAttempts(tc.slots), tc.slow-1)
			}
		})
	}
}

// A fast origin that stops responding gets the concurrency limit of a new origin.
func TestOrigins_Silence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTracker(100, 5)
		all := s.startAttempts(11)
		s.finishAttempt(all[0], sentResult, 20*time.Millisecond)
		synctest.Wait()
		time.Sleep(fastLatency)
		if v := s.startAttempt("x"); v.Deferred() {
			t.Error("put off within a second")
		}
		time.Sleep(time.Millisecond)
		if v := s.startAttempt("x"); !v.Deferred() {
			t.Error("got one more")
		}
	})
}

// Time spent on the ledger before a call does not count as the origin's latency.
func TestOrigins_SlowLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTracker(100, 5)
		first := s.startAttempt("x")
		for range 30 {
			v := &Visit{Origin: "x"}
			s.Enter(v)
			if s.finishAttempt(first, sentResult, 0); v.Deferred() {
				t.Fatal("put off while nothing is known against it")
			}
			time.Sleep(2 * fastLatency)
			if first = s.startAttempt("x"); first.Deferred() {
				t.Fatal("put off because others have not called yet")
			}
		}
	})
}

// Admitted attempts that have not made their call yet are deferred when the origin's breaker opens.
func TestOrigins_BreakerOpensAfterAdmission(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTracker(100, 3)
		all := s.startAttempts(11)
		s.finishAttempt(all[0], sentResult, 0)
		synctest.Wait()
		for i, v := range all[1:] {
			if v.Deferred() != (i >= 3) {
				t.Errorf("after %d faults: put off %v", i, v.Deferred())
			}
			if why, after := s.Deferral(v); i >= 3 && (why != notifier.ReasonBreaker || after < 10*time.Second) {
				t.Errorf("got %s for %v, want breaker until the next probe", why, after)
			}
			if i < 3 {
				s.finishAttempt(v, lostResult, 0)
			} else {
				s.Leave(v)
			}
		}
	})
}

// An origin that is down from the start gets only enough calls to open its breaker, however many deliveries are due.
func TestOrigins_NoMoreCallsThanOpenIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTracker(100, 5)
		all, calls := s.startAttempts(100), 0
		for may := admittedVisits(all); len(may) > 0; may = admittedVisits(all) {
			s.finishAttempt(may[0], lostResult, 0)
			may[0].admitted = false
			calls++
			synctest.Wait()
		}
		if calls != 5 {
			t.Errorf("%d calls, want 5", calls)
		}
		for _, v := range all {
			if why, _ := s.Deferral(v); v.o.calls == 0 && why != notifier.ReasonBreaker {
				t.Errorf("got %s of one that waits, want breaker", why)
			}
		}
	})
}

// WaitForAdmission waits for the origin's first response no longer than its duration argument.
func TestOrigins_AdmissionTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTracker(100, 1)
		s.Enter(&Visit{Origin: "x"}) // occupies the new origin's only slot without starting a call
		for _, has := range []time.Duration{0, 10 * time.Millisecond, time.Hour} {
			v := &Visit{Origin: "x"}
			s.Enter(v)
			began := time.Now()
			s.WaitForAdmission(v, has)
			if took, want := time.Since(began), min(has, maxAdmissionWait); took != want || !v.Deferred() {
				t.Errorf("with %v: put off %v after %v, want it after %v", has, v.Deferred(), took, want)
			}
			s.Leave(v)
		}
	})
}
