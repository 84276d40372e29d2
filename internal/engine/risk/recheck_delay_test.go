package risk

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestRecheckDelay_EndsBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	for timeLeft, want := range map[time.Duration]time.Duration{
		time.Hour:        50 * time.Second,
		40 * time.Second: 10 * time.Second,
		20 * time.Second: 0,
	} {
		r := Retry{Priority: notifier.PriorityNormal, Age: time.Hour, Lifetime: time.Hour + timeLeft, TimeLeft: timeLeft}
		if got := RecheckDelay(r, 10*time.Second); got != want {
			t.Errorf("with %s left: got %s, want %s", timeLeft, got, want)
		}
	}
}
