package postgres

import (
	"testing"
	"time"
)

// The slice size adapts, so that a scan takes about sliceTime.
func TestTableScan_ResizesSlices(t *testing.T) {
	t.Parallel()
	var s tableScan
	if from, to := s.nextSlice(100_000); from != 0 || to != slicePages {
		t.Errorf("first: got the pages from %d to %d, want 0 to %d", from, to, slicePages)
	}
	for _, c := range []struct {
		took time.Duration
		want uint32
	}{
		{10 * time.Millisecond, 128},
		{time.Second, minSlicePages},
		{5 * time.Millisecond, minSlicePages},
		{2500 * time.Microsecond, 2 * minSlicePages},
		{0, slicePages},
	} {
		s.resizeSlice(c.took)
		if from, to := s.nextSlice(100_000); to-from != c.want {
			t.Errorf("after %v: got %d pages, want %d", c.took, to-from, c.want)
		}
	}
}
