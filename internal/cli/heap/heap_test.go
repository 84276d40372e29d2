package heap

import (
	"runtime"
	"testing"
	"time"
)

func TestNextCollection(t *testing.T) {
	t.Parallel()
	done := nextCollection()
	runtime.GC()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Error("the collection was not reported")
	}
}

func TestGCPercent(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 300, 10 << 20: 300, 20 << 20: 200, 40 << 20: 100, 1 << 30: 50} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d MB live: got %d %%, want %d", live>>20, got, want)
		}
	}
}

func TestPercentForGoal(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 3100, 32 << 20: 300, LoadingGoal: 0} {
		if got := percentForGoal(live, LoadingGoal); got != want {
			t.Errorf("with %d live bytes: got %d, want %d", live, got, want)
		}
	}
}
