package reach_test

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

func TestAttemptNumbers(t *testing.T) {
	for _, c := range []struct {
		name     string
		attempts []notifier.AttemptView
		want     []int
	}{
		{"held retry", []notifier.AttemptView{{Fence: 1}, {Fence: 2}, {Fence: 13}}, []int{1, 2, 3}},
		{"late response", []notifier.AttemptView{{Fence: 4}, {Fence: 4, Late: true}, {Fence: 5}}, []int{1, 1, 2}},
		{"lookup before a retry", []notifier.AttemptView{{Fence: 1}, {Fence: 2, Late: true}}, []int{1, 0}},
		{"only a late result", []notifier.AttemptView{{Fence: 1, Late: true}}, []int{0}},
	} {
		if got := reach.AttemptNumbers(c.attempts); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
