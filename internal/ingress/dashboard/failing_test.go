package dashboard

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
)

func TestFailingAlert_DoesNotCallUnknownOutcomesFailed(t *testing.T) {
	t.Parallel()
	f := failing.Failure{Run: failing.Run{Failed: 17}, Reason: notifier.ReasonProviderError}
	if got, want := describeFailure(f, "", time.Time{}), ": 17 deliveries failed or may be lost,"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestFailingAlert_ListsWhatItCounts(t *testing.T) {
	t.Parallel()
	const ended = "rejected,expired,dead,unknown"
	for _, tc := range []struct {
		run          failing.Run
		text, states string
	}{
		{failing.Run{Failed: 8}, ": 8 deliveries failed,", ended},
		{failing.Run{Failed: 8, Capped: true}, ": 8 deliveries failed,", ended + ",suppressed"},
		{failing.Run{Failed: 8, Delayed: 8}, ": 8 deliveries had to wait,", ended + ",pending"},
		{failing.Run{Failed: 8, Delayed: 3}, ": 5 deliveries failed and 3 had to wait,", ended + ",pending"},
	} {
		f := failing.Failure{Run: tc.run}
		if got := describeFailure(f, "", time.Time{}); !strings.Contains(got, tc.text) {
			t.Errorf("got %q, want %q in it", got, tc.text)
		}
		target, err := url.Parse(failurePath(f))
		if err != nil {
			t.Fatal(err)
		}
		if q := target.Query(); q.Get("state") != tc.states || q.Has("ended_since") != (tc.run.Delayed == 0) {
			t.Errorf("%+v: got the link %s, want the states %s, and an end time only if none waits", tc.run, target, tc.states)
		}
	}
}

func TestFailingAlert_NothingTriedSince(t *testing.T) {
	t.Parallel()
	const remedy = ". If the problem is fixed, send a few messages of this type to clear this alert"
	last := time.Date(2020, 3, 1, 12, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		untried bool
		age     time.Duration
		want    string
	}{
		{true, 5 * time.Minute, "reset was failing on email, most recently 5 min ago. Nothing has been tried since" + remedy},
		{true, time.Minute, "reset is failing on email, most recently just now" + remedy},
		{false, 5 * time.Minute, "reset is failing on email, most recently 5 min ago" + remedy},
		{false, time.Minute, "reset is failing on email, most recently just now"},
	} {
		f := failing.Failure{Key: failing.Key{Type: "reset", Channel: "email"}, Run: failing.Run{Last: last}, Untried: tc.untried}
		if got := describeFailure(f, "", last.Add(tc.age)); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}
