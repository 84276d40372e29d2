package delivery

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRenderQueue_WaitsForOneBatchOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		taken := make(chan struct{})
		b := newRenderBudget(func(time.Duration) <-chan struct{} { return taken }) // the ledger never catches up
		done := make(chan error, 2)
		for range cap(done) {
			go func() { done <- b.queue.run(t.Context(), func() error { return nil }) }()
		}
		taken <- struct{}{}
		synctest.Wait()
		if len(done) != 1 || <-done != nil {
			t.Error("want only the request that saw a batch leave to be rendered")
		}
		if err := <-done; err != nil {
			t.Errorf("with a hung ledger: got %v, want the pause to end", err)
		}
	})
}

func TestRenderQueue_NeverRejectsHighPriority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newRenderBudget(nil)
		var active atomic.Int64
		render := func() error {
			defer active.Add(-1)
			if active.Add(1) > maxRenders {
				t.Error("too many concurrent renders")
			}
			time.Sleep(time.Second)
			return nil
		}
		done := make(chan error, 4*longQueue)
		for range cap(done) {
			go func() { done <- b.queue.run(t.Context(), render) }()
		}
		for range cap(done) {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestRenderQueue_SlowNodeRejectsOnlyALongQueue(t *testing.T) {
	t.Parallel()
	for waiting, wantRejected := range map[int]int{longQueue: 0, longQueue + 1: longQueue + 1 - overloadedLongQueue} {
		synctest.Test(t, func(t *testing.T) {
			b := newRenderBudget(func(time.Duration) <-chan struct{} { return nil })
			render := func() error {
				time.Sleep(2 * queueTimeout)
				return nil
			}
			done := make(chan error, maxRenders+waiting)
			for range cap(done) {
				go func() { done <- b.queue.run(t.Context(), render) }()
				time.Sleep(time.Microsecond)
			}
			rejected := 0
			for range cap(done) {
				if <-done != nil {
					rejected++
				}
			}
			if rejected != wantRejected {
				t.Errorf("%d of %d waiting requests were rejected, want %d", rejected, waiting, wantRejected)
			}
		})
	}
}

// The node can render 200 requests a second, and its ledger stalls from the fifth second to the ninth.
func TestRenderQueue_Stall(t *testing.T) {
	t.Parallel()
	const stallFrom, stallTo, seconds = 5, 9, 20
	for name, tc := range map[string]struct {
		// The load is 400 requests a second in this period, and otherwise 100.
		overloadFrom, overloadTo int
		// rejectsAt is a second with rejections, and recoveredAt the one from which there are none.
		rejectsAt, recoveredAt int
	}{
		"light traffic":                    {},
		"overload begins during the stall": {overloadFrom: 6, overloadTo: 14, rejectsAt: 12, recoveredAt: 18},
		"overload begins before the stall": {overloadFrom: 0, overloadTo: 10, rejectsAt: 8, recoveredAt: 12},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			resumed := make(chan struct{})
			time.AfterFunc(stallTo*time.Second, func() { close(resumed) })
			b := newRenderBudget(func(limit time.Duration) <-chan struct{} {
				if now := time.Since(start); now > stallFrom*time.Second+limit && now < stallTo*time.Second {
					return resumed
				}
				return nil
			})
			render := func() error {
				time.Sleep(maxRenders * time.Second / 200)
				return nil
			}
			var rejected [2 * seconds]atomic.Int64
			var requests sync.WaitGroup
			for second := range seconds {
				rate := 100
				if second >= tc.overloadFrom && second < tc.overloadTo {
					rate = 400
				}
				for range rate {
					requests.Go(func() {
						if b.queue.run(t.Context(), render) != nil {
							rejected[time.Since(start)/time.Second].Add(1)
						}
					})
					time.Sleep(time.Second / time.Duration(rate))
				}
			}
			requests.Wait()
			if tc.rejectsAt > 0 && rejected[tc.rejectsAt].Load() == 0 {
				t.Errorf("%s: no rejections in second %d", name, tc.rejectsAt)
			}
			for second := tc.recoveredAt; second < len(rejected); second++ {
				if n := rejected[second].Load(); n > 0 {
					t.Errorf("%s: %d rejections in second %d", name, n, second)
				}
			}
		})
	}
}
