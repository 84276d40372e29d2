package batch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	badItem   = -1
	stuckItem = -2
	echoTime  = 10 * time.Millisecond
	echoLimit = 2
)

var errBadItem = errors.New("bad item")

// newEcho returns a Group whose results are its items, and the number of its batches so far.
func newEcho() (*Group[int, int], *atomic.Int64) {
	batches := new(atomic.Int64)
	g := NewGroup(echoLimit, time.Millisecond, func(ctx context.Context, items []int) ([]int, error) {
		batches.Add(1)
		time.Sleep(echoTime)
		if slices.Contains(items, badItem) {
			return nil, errBadItem
		}
		if slices.Contains(items, stuckItem) {
			<-ctx.Done() // synctest reports a deadlock unless the batch is cancelled
		}
		return items, ctx.Err()
	})
	return g, batches
}

func wantEcho(t *testing.T, g *Group[int, int], item int) {
	if got, err := g.Do(t.Context(), item); got != item || err != nil {
		t.Errorf("got %d, %v; want %d", got, err, item)
	}
}

func TestGroup_CombinesCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, batches := newEcho()
		var calls sync.WaitGroup
		calls.Go(func() { wantEcho(t, g, 0) })
		synctest.Wait()
		if batches.Load() != 1 {
			t.Error("a lone call did not start at once")
		}
		for i := range 2 * GroupSize {
			calls.Go(func() { wantEcho(t, g, i) })
		}
		calls.Wait()
		if got := batches.Load(); got != 3 {
			t.Errorf("got %d batches, want 3", got)
		}
	})
}

func TestGroup_CallerFailsAlone(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		item    int
		timeout time.Duration
		want    error
	}{
		"bad item":  {badItem, time.Hour, errBadItem},
		"cancelled": {7, 0, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, _ := newEcho()
			var calls sync.WaitGroup
			for i := range 3 { // the first call makes the others share a batch
				calls.Go(func() { wantEcho(t, g, i) })
				synctest.Wait()
			}
			ctx, cancel := context.WithTimeout(t.Context(), tc.timeout)
			defer cancel()
			if _, err := g.Do(ctx, tc.item); !errors.Is(err, tc.want) {
				t.Errorf("%s: got %v, want %v", name, err, tc.want)
			}
			calls.Wait()
		})
	}
}

// Later calls pass a stuck batch, and each of its callers waits until its own deadline.
func TestGroup_StuckBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, _ := newEcho()
		began := time.Now()
		var calls sync.WaitGroup
		calls.Go(func() { wantEcho(t, g, 0) })
		synctest.Wait()
		for _, timeout := range []time.Duration{time.Minute, time.Hour} {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				if _, err := g.Do(ctx, stuckItem); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != timeout {
					t.Errorf("got %v after %s, want a timeout after %s", err, time.Since(began), timeout)
				}
			})
		}
		time.Sleep(2 * echoTime)
		wantEcho(t, g, 1)
		if got, want := time.Since(began), groupStall+2*echoTime; got != want {
			t.Errorf("a later call returned after %s, want %s", got, want)
		}
		for i := range 10 * GroupSize {
			calls.Go(func() {
				wantEcho(t, g, i)
				if got := time.Since(began); got > time.Second {
					t.Errorf("a call of a burst returned after %s, want at most 1s", got)
				}
			})
		}
		calls.Wait()
	})
}

// While every connection is busy, calls merge instead of forming a growing queue of small batches.
func TestGroup_SlowDatabase(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const batchTime = 600 * time.Millisecond
		connections := make(chan struct{}, echoLimit)
		g := NewGroup(echoLimit, time.Millisecond, func(_ context.Context, items []int) ([]int, error) {
			connections <- struct{}{}
			time.Sleep(batchTime)
			<-connections
			return items, nil
		})
		var calls sync.WaitGroup
		var late atomic.Int64
		for i := range 1000 {
			calls.Go(func() {
				began := time.Now()
				wantEcho(t, g, i)
				if time.Since(began) > 2*batchTime+groupStall {
					late.Add(1)
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		calls.Wait()
		if late.Load() > 0 {
			t.Errorf("%d calls waited for more than one earlier batch", late.Load())
		}
	})
}

// A call keeps its deadline while no batch can start, and its cancellation does not affect the next call.
func TestGroup_AllBatchesStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, batches := newEcho()
		wantTimeout := func(item int, timeout time.Duration) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			if _, err := g.Do(ctx, item); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != timeout {
				t.Errorf("got %v after %s, want a timeout after %s", err, time.Since(began), timeout)
			}
		}
		var calls sync.WaitGroup
		for range echoLimit {
			calls.Go(func() { wantTimeout(stuckItem, time.Minute) })
			time.Sleep(time.Second)
		}
		wantTimeout(1, time.Second)
		if got := batches.Load(); got != echoLimit {
			t.Errorf("got %d batches, want %d", got, echoLimit)
		}
		wantEcho(t, g, 2)
		calls.Wait()
		time.Sleep(time.Second) // lets the cancelled batches end
	})
}
