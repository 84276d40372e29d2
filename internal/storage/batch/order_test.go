package batch

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// recordBatches submits the items in order, starts the batcher, calls during and stops it.
// It returns the batches that were written.
func recordBatches(cfg Config[int, int], items []int, during func(*Batcher[int, int])) (written [][]int) {
	cfg.Timeout = time.Second
	cfg.Write = func(_ context.Context, in []int) ([]int, error) {
		written = append(written, in)
		return in, nil
	}
	b, stop := New(cfg), make(chan struct{})
	for _, item := range items {
		go b.Submit(item)
		synctest.Wait()
	}
	go b.Run(stop)
	synctest.Wait()
	during(b)
	close(stop)
	synctest.Wait()
	return written
}

func TestBatcher_UrgentItemsOvertake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := Config[int, int]{MaxSize: 8, Urgent: func(n int) bool { return n < 0 }}
		got := recordBatches(cfg, []int{1, 2, -1, -2, -3, 3}, func(*Batcher[int, int]) {})
		// Urgent items keep their order, and at most MaxSize/4 of them overtake the others.
		if diff := cmp.Diff([][]int{{-1, -2, 1, 2, -3, 3}}, got); diff != "" {
			t.Errorf("batches (-want +got):\n%s", diff)
		}
	})
}

func TestBatcher_GroupsItemsAdmittedOneByOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var admitted atomic.Int64
		cfg := Config[int, int]{MaxSize: 3, Admit: func(n int) bool { return n <= int(admitted.Load()) }}
		got := recordBatches(cfg, []int{1, 2, 3, 4, 5, 6, 7}, func(b *Batcher[int, int]) {
			for range 4 {
				admitted.Add(1)
				b.Wake()
				synctest.Wait()
			}
			time.Sleep(2 * topUpTime)
		})
		if diff := cmp.Diff([][]int{{1, 2, 3}, {4}, {5, 6, 7}}, got); diff != "" {
			t.Errorf("batches (-want +got):\n%s", diff)
		}
	})
}

func TestBatcher_LimitsBytes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := Config[int, int]{MaxSize: 3, MaxBytes: 10, Bytes: func(n int) int { return n }}
		got := recordBatches(cfg, []int{4, 6, 1, 25, 1, 1, 1, 1}, func(*Batcher[int, int]) {})
		if diff := cmp.Diff([][]int{{4, 6}, {1}, {25}, {1, 1, 1}, {1}}, got); diff != "" {
			t.Errorf("batches (-want +got):\n%s", diff)
		}
	})
}
