package failing

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

// A late receipt corrects the counts of the minute in which its delivery ended, which may already be cached.
func TestFind_RefreshedHistoryHasRetractions(t *testing.T) {
	t.Parallel()
	stored := newCounts(t, notifier.ChannelEmail, time.Hour)
	stored.add(start, tally.Failed, notifier.ReasonTimeOut, 3)
	now := start.Add(2 * time.Hour)
	if got := stored.find(now); len(got) != 1 {
		t.Fatalf("before the retraction: got %+v, want one failure", got)
	}
	stored.add(start, tally.Failed, notifier.ReasonTimeOut, -3)
	stored.add(start, tally.OK, notifier.ReasonNone, 3)
	if got := stored.find(now.Add(quarter)); len(got) != 0 {
		t.Errorf("a quarter after the retraction: got %+v, want no failure", got)
	}
}

func TestFind_RefreshedHistoryOmitsOldFailures(t *testing.T) {
	t.Parallel()
	stored := newCounts(t, notifier.ChannelEmail, time.Hour)
	stored.add(start, tally.Failed, notifier.ReasonRefused, 3)
	if got := stored.find(start.Add(2 * time.Hour)); len(got) != 1 {
		t.Fatalf("after three failures: got %+v, want one failure", got)
	}
	now := start.Add(lookback + day)
	stored.add(now, tally.Failed, notifier.ReasonRefused, 1)
	if got := stored.find(now); len(got) != 0 {
		t.Errorf("after one more, over a week later: got %+v, want no failure", got)
	}
}
