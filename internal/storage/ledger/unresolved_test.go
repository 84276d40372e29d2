package ledger

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// When a state reaches the counting limit, all of its groups have More set.
func TestUnresolved_SetsMoreAtLimit(t *testing.T) {
	t.Parallel()
	hour := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	got, err := CollectUnresolved(func(state notifier.State, _ string, most int) ([]UnresolvedGroup, error) {
		if state == notifier.StateDead {
			return []UnresolvedGroup{{Type: "a", Hour: hour, Count: int64(most) - 1}}, nil
		}
		return []UnresolvedGroup{{Type: "a", Hour: hour, Count: int64(most) - 1}, {Type: "b", Hour: hour.Add(time.Hour), Count: 1}}, nil
	})
	want := []UnresolvedGroup{
		{Type: "b", Hour: hour.Add(time.Hour), Count: 1, State: notifier.StateUnknown, More: true},
		{Type: "a", Hour: hour, Count: 9999, State: notifier.StateDead},
		{Type: "a", Hour: hour, Count: 9999, State: notifier.StateUnknown, More: true},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	away := errors.New("away")
	if _, err := CollectUnresolved(func(notifier.State, string, int) ([]UnresolvedGroup, error) { return nil, away }); !errors.Is(err, away) {
		t.Errorf("got %v, want %v", err, away)
	}
}
