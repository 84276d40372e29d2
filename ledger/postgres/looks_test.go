package postgres

import (
	"testing"
	"time"
)

// The slice size adapts, so that a scan takes about sliceTime.
func TestLooks_FitTheirTime(t *testing.T) {
	t.Parallel()
	var s looks
	if from, to := s.slice(100_000); from != 0 || to != slicePages {
		t.Errorf("first: got the pages from %d to %d, want 0 to %d", from, to, slicePages)
	}
	for _, c := range []struct {
		took time.Duration
		want uint32
	}{
		{10 * time.Millisecond, 128},
		{time.Second, leastPages},
		{5 * time.Millisecond, leastPages},
		{2500 * time.Microsecond, 2 * leastPages},
		{0, slicePages},
	} {
		s.fit(c.took)
		if from, to := s.slice(100_000); to-from != c.want {
			t.Errorf("after %v: got %d pages, want %d", c.took, to-from, c.want)
		}
	}
}
