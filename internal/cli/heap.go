package cli

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// heapGrows is how much the heap may grow above what is alive before it is collected:
	// what is alive is small, and what each notification leaves behind is not.
	heapGrows = 40 << 20
	// leastGrowth and mostGrowth bound the growth as a percentage of what is alive.
	leastGrowth, mostGrowth = 50, 300
)

// boundHeap keeps the heap from growing by more than heapGrows until ctx ends. It updates the
// GC percentage after each collection, because a burst of uploads multiplies the live heap.
func boundHeap(ctx context.Context) {
	alive := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for set := 0; ; {
		metrics.Read(alive)
		// Each change stops the process for a moment.
		if to := heapGrowth(alive[0].Value.Uint64()); to < set*9/10 || to > set*11/10 {
			debug.SetGCPercent(to)
			set = to
		}
		select {
		case <-nextCollection():
		case <-ctx.Done():
			return
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	// The object is a pointer, because tiny pointer-free objects can share an allocation.
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}

// heapGrowth is heapGrows as a percentage of what is alive.
func heapGrowth(alive uint64) int {
	return int(min(max(100*heapGrows/max(alive, 1), leastGrowth), mostGrowth))
}
