package request

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

func TestSetSchedule_Limit(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for window, limit := range map[time.Duration]time.Duration{time.Hour: 400 * day, 1000 * day: 500 * day} {
		p := &policy.Policy{DedupeWindow: window, ExpiresAfter: time.Hour}
		for ahead, want := range map[time.Duration]bool{limit: true, limit + time.Second: false} {
			if _, err := setSchedule(new(ledger.Intent), p, &notifier.Request{SendAt: now.Add(ahead)}, now); (err == nil) != want {
				t.Errorf("%s ahead with a dedupe_window of %s: got %v, want accepted: %t", ahead, window, err, want)
			}
		}
	}
}
