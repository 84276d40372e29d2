package workers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// synctest also fails the test if a goroutine outlives the last function.
func TestPool_ReusesGoroutinesWhileBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		busy := make(chan struct{})
		defer close(busy)
		p.Go(func() { <-busy })
		for _, n := range []int{10, 10, 2 * maxIdle} {
			var started atomic.Int64
			finish := make(chan struct{})
			for range n {
				p.Go(func() {
					started.Add(1)
					<-finish
				})
			}
			synctest.Wait()
			if got := int(started.Load()); got != n {
				t.Errorf("%d functions run concurrently, want %d", got, n)
			}
			close(finish)
			synctest.Wait()
			if want := min(n, maxIdle); len(p.idle) != want {
				t.Errorf("%d idle goroutines, want %d", len(p.idle), want)
			}
		}
	})
}
