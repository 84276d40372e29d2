package ledger

import (
	"context"
	"slices"
	"testing"

	"github.com/notifier/notifier"
)

// oversizedSnapshot returns its whole range as one batch.
type oversizedSnapshot struct{ *fakeSnapshot }

func (m oversizedSnapshot) Older(ctx context.Context, in Range, _ int) (Older, error) {
	return m.fakeSnapshot.Older(ctx, in, m.n+1)
}

// A page can end after any part of a batch. The next page has a new splitter, and only the cursor to continue from.
func TestBatchSplitter_CursorSkipsNothing(t *testing.T) {
	t.Parallel()
	for _, n := range []int{splitFactor, splitFactor + 1, 3*splitFactor + 7} {
		m := oversizedSnapshot{&fakeSnapshot{n: n}}
		var got, want []notifier.ID
		in := Range{To: m.idAt(n)}
		for !in.To.IsZero() && len(got) <= n {
			part, err := (&batchSplitter{SearchSnapshot: m}).Older(t.Context(), in, 1)
			if err != nil || len(part.IDs) > splitFactor {
				t.Fatalf("got %d IDs and %v, want at most %d", len(part.IDs), err, splitFactor)
			}
			got = append(got, part.IDs...)
			in.To = part.Next
		}
		for i := range n {
			want = append(want, m.idAt(n-1-i))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %d notifications, want %d, newest first", len(got), n)
		}
	}
}
