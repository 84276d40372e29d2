package simulate

import (
	"testing"
	"time"
)

func TestKeyMemory(t *testing.T) {
	t.Parallel()
	m := keyMemory{window: 10 * time.Second}
	for _, tc := range []struct {
		second          int64
		key             string
		took, duplicate bool
	}{{0, "a", false, false}, {1, "a", true, false}, {2, "b", true, false}, {10, "a", true, true}, {11, "a", true, false}} {
		e := &Entry{Time: time.Unix(tc.second, 0), Channel: channelWebhook, EffectKey: tc.key, TookEffect: tc.took}
		if got := m.checkAndRecordKey(e); got != tc.duplicate {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}
