package fanout

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
)

func TestTally_ReadsEachDetailedMemberOnce(t *testing.T) {
	t.Parallel()
	tally := NewTally(PageSize)
	var want, got []int
	for member := range PageSize {
		tally.AddDetailed(member)
		want = append(want, member)
	}
	page, err := tally.Count(func(members []int) ([]notifier.State, error) {
		got = append(got, members...)
		return slices.Repeat([]notifier.State{notifier.StateRejected}, len(members)), nil
	})
	if err != nil || !slices.Equal(got, want) || page.Counts[notifier.StateRejected] != PageSize {
		t.Errorf("read %d members, and got %v, %v; want %d rejected", len(got), page.Counts, err, PageSize)
	}
}
