package delivery

import (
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
