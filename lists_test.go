package notifier_test

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
)

// The sending path calls these functions for every delivery.
func TestLists_DoNotAllocate(t *testing.T) {
	allocations := testing.AllocsPerRun(10, func() {
		if !slices.Contains(notifier.AllChannels(), notifier.ChannelWebhook) || !slices.Contains(notifier.AllPriorities(), notifier.PriorityBulk) {
			t.Error("a list lacks its last member")
		}
	})
	if allocations != 0 {
		t.Errorf("got %v allocations, want 0", allocations)
	}
}
