package postgres_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestRewindResumedAt(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	var want time.Time
	for _, cause := range []notifier.PauseCause{notifier.PauseRewound, notifier.PauseRewound, notifier.PauseOperator, notifier.PauseRewound} {
		p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: cause})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := l.RewindResumedAt(t.Context()); err != nil || !got.Equal(want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
		if p, _, err = l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
			t.Fatal(err)
		}
		if cause == notifier.PauseRewound {
			want = p.EndedAt
		}
	}
}
