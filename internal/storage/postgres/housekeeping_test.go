package postgres

import (
	"testing"
	"time"
)

// A scan begins once per interval, and does not wait for a clock that was set back to catch up.
func TestScanSchedule(t *testing.T) {
	t.Parallel()
	var s scanSchedule
	start := time.Now()
	for _, step := range []struct {
		at  time.Duration
		due bool
	}{
		{0, true},
		{time.Minute, false},
		{time.Hour, true},
		{-24 * time.Hour, true},
		{-24*time.Hour + time.Minute, false},
	} {
		if got := s.startIfDue(start.Add(step.at), time.Hour); got != step.due {
			t.Errorf("at %v: got due %v, want %v", step.at, got, step.due)
		}
	}
}
