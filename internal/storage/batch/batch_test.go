package batch

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func newBatcher(size int, write func(context.Context, []int) ([]int, error)) *Batcher[int, int] {
	return New(Config[int, int]{MaxSize: size, Timeout: time.Minute, Write: write})
}

func startBatcher(t *testing.T, b *Batcher[int, int]) {
	t.Helper()
	stop := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { b.Run(stop) })
	t.Cleanup(func() { close(stop); wg.Wait() })
}

func TestBatcher_ItemsQueuedDuringWriteShareBatch(t *testing.T) {
	t.Parallel()
	entered, leave := make(chan []int), make(chan struct{})
	b := newBatcher(8, func(_ context.Context, in []int) ([]int, error) {
		entered <- in
		<-leave
		return in, nil
	})
	var wg sync.WaitGroup
	submit := func(n int) {
		wg.Go(func() {
			if got, err := b.Submit(n); err != nil || got != n {
				t.Errorf("got %d, %v, want %d", got, err, n)
			}
		})
	}
	startBatcher(t, b)
	submit(1)
	if got := <-entered; !cmp.Equal(got, []int{1}) {
		t.Fatalf("got the batch %v, want one item: it does not wait for more", got)
	}
	for n := 2; n <= 8; n++ {
		submit(n)
	}
	for queued := 0; queued < 7; runtime.Gosched() { // wait until all are queued
		b.mu.Lock()
		queued = len(b.queue)
		b.mu.Unlock()
	}
	leave <- struct{}{}
	if got := <-entered; len(got) != 7 {
		t.Errorf("got a batch of %d, want the 7 that came meanwhile", len(got))
	}
	leave <- struct{}{}
	wg.Wait()
}

// A partial batch waits for more items only if the previous batch indicated load.
func TestBatcher_Linger(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		last, max int
		want      time.Duration
	}{
		{"after one item", 1, 8, 0},
		{"after two items", 2, 8, 0},
		{"after three items", 3, 8, time.Millisecond},
		{"full", 3, 1, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				b := newBatcher(tc.max, func(_ context.Context, in []int) ([]int, error) { return in, nil })
				b.cfg.Linger, b.lastSize = time.Millisecond, tc.last
				startBatcher(t, b)
				if _, err := b.Submit(1); err != nil || time.Since(began) != tc.want {
					t.Errorf("got a result after %v, %v; want it after %v", time.Since(began), err, tc.want)
				}
			})
		})
	}
}

func TestBatcher_RetrySinglyIsolatesBadItem(t *testing.T) {
	t.Parallel()
	bad := errors.New("bad item")
	for _, retrySingly := range []bool{true, false} {
		b := newBatcher(8, func(_ context.Context, in []int) ([]int, error) {
			if slices.Contains(in, 3) {
				return nil, bad
			}
			return in, nil
		})
		b.cfg.RetrySingly = retrySingly
		items := make([]*item[int, int], 6)
		for i := range items {
			items[i] = newItem[int, int](i)
		}
		b.writeBatch(items)
		failed := 0
		for i := range items {
			if items[i].done.Wait(); items[i].err != nil {
				failed++
			} else if items[i].out != i {
				t.Errorf("retrySingly %v: item %d got the result %d", retrySingly, i, items[i].out)
			}
		}
		want := 1
		if !retrySingly {
			want = 6
		}
		if failed != want {
			t.Errorf("retrySingly %v: got %d failed items, want %d", retrySingly, failed, want)
		}
	}
}

func TestBatcher_StopFlushesQueue(t *testing.T) {
	t.Parallel()
	b := newBatcher(4, func(_ context.Context, in []int) ([]int, error) { return in, nil })
	item := newItem[int, int](7)
	b.queue = append(b.queue, item)
	stop := make(chan struct{})
	close(stop)
	b.Run(stop)
	if item.done.Wait(); item.out != 7 || item.err != nil {
		t.Errorf("got %d, %v, want 7", item.out, item.err)
	}
	if _, err := b.Submit(1); !errors.Is(err, ErrStopped) {
		t.Errorf("got %v, want %v", err, ErrStopped)
	}
}

// An item that is not admitted stays in the queue until Wake is called.
func TestBatcher_Admit(t *testing.T) {
	t.Parallel()
	const items = 5
	batches := make(chan int, items)
	b := newBatcher(8, func(_ context.Context, in []int) ([]int, error) {
		batches <- len(in)
		return in, nil
	})
	var open atomic.Bool
	b.cfg.Admit = func(n int) bool { return n == 0 || open.Load() }
	var wg sync.WaitGroup
	for n := range items {
		wg.Go(func() {
			if _, err := b.Submit(n); err != nil {
				t.Error(err)
			}
		})
	}
	for b.CountQueued(func(n int) bool { return n > 0 }) < items-1 {
		runtime.Gosched()
	}
	startBatcher(t, b)
	if n := <-batches; n != 1 {
		t.Errorf("%d items were in a batch, want the one that is admitted", n)
	}
	open.Store(true)
	b.Wake()
	if n := <-batches; n != items-1 {
		t.Errorf("%d items were in the next batch, want all that had waited", n)
	}
	wg.Wait()
}

func TestBatcher_BlockedItemExpiresUnwritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBatcher(8, func(_ context.Context, in []int) ([]int, error) {
			t.Errorf("wrote %v, want no write", in)
			return in, nil
		})
		deadline := time.Now().Add(time.Second)
		b.cfg.Admit = func(int) bool { return false }
		b.cfg.Expired = func(int) bool { return time.Now().After(deadline) }
		startBatcher(t, b)
		if _, err := b.Submit(1); !errors.Is(err, ErrExpired) {
			t.Errorf("got %v, want %v", err, ErrExpired)
		}
	})
}
