// Package heap tunes the garbage collector for a server with little live data and much garbage.
package heap

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// maxGrowthBytes is how much the heap may grow beyond its live data between collections.
	maxGrowthBytes = 40 << 20
	// minPercent and maxPercent limit the GC percentage.
	minPercent, maxPercent = 50, 300
	// LoadingGoal is the size up to which the heap grows freely while a process loads its project. Much of that heap stays
	// live, so earlier collections would free little, and a busy node needs as much memory anyway.
	LoadingGoal = 128 << 20
	// minLiveBytes is the runtime's smallest heap goal at a GC percentage of 100. The percentage scales it too.
	minLiveBytes = 4 << 20
)

// LimitGrowth keeps the heap from growing by more than maxGrowthBytes, or beyond minGoal if that is larger, until ctx ends.
// It updates the GC percentage after each collection, because a burst of uploads multiplies the live heap.
func LimitGrowth(ctx context.Context, minGoal uint64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for set := 0; ; {
		metrics.Read(live)
		// Skip small changes, because each one briefly stops the world.
		if to := max(gcPercent(live[0].Value.Uint64()), percentForGoal(live[0].Value.Uint64(), minGoal)); to < set*9/10 || to > set*11/10 {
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

// gcPercent returns maxGrowthBytes as a percentage of the live heap.
func gcPercent(live uint64) int {
	return int(min(max(100*maxGrowthBytes/max(live, 1), minPercent), maxPercent))
}

// percentForGoal returns the GC percentage at which the next collection starts at about goal bytes. It is not positive if
// the live heap is that large already.
func percentForGoal(live, goal uint64) int { return int(100*goal/max(live, minLiveBytes)) - 100 }
