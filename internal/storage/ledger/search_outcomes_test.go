package ledger

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

// emptyWindows has a window for each millisecond, which takes 100 ms to scan and has no candidate.
type emptyWindows struct{ SearchSnapshot }

func (emptyWindows) WindowStart(_ context.Context, _, to notifier.ID) (notifier.ID, error) {
	return Lowest(to.Time().UnixMilli() - 1), nil
}

func (emptyWindows) ScanWindow(context.Context, notifier.ID, notifier.ID, int) ([]notifier.ID, error) {
	time.Sleep(100 * time.Millisecond)
	return nil, nil
}

// A search continues past empty windows until its time is up, and then returns a cursor.
func TestSearch_EmptyOutcomeWindows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		page, err := Search(t.Context(), &notifier.Search{Possibly: notifier.PossiblyLost, Before: Lowest(100), Limit: 50}, emptyWindows{})
		if got := page.Next.Time().UnixMilli(); err != nil || got != 97 {
			t.Errorf("got a cursor at %d ms, %v; want one at 97 ms, after three windows", got, err)
		}
	})
}
