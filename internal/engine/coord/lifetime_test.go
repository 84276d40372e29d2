package coord

import (
	"math"
	"testing"
	"time"
)

func TestMaxTTL(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, tc := range map[string]struct {
		expiresAt       time.Time
		tombstone, want time.Duration
	}{
		"before the expiry":      {now.Add(time.Minute), time.Minute, 119 * time.Second},
		"after the expiry":       {now.Add(-30 * time.Second), time.Minute, 29 * time.Second},
		"a very short tombstone": {now, time.Second, 500 * time.Millisecond},
		"the key has expired":    {now.Add(-time.Hour), time.Minute, time.Millisecond},
		"no expiry":              {time.Time{}, time.Minute, math.MaxInt64},
	} {
		if got := MaxTTL(tc.expiresAt, tc.tombstone, now); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}
