package admin

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// twoRanges returns one page for a search's own time range, and another for the older notifications.
type twoRanges struct {
	store.Database
	own, older notifier.Page
}

func (r twoRanges) Search(_ context.Context, s notifier.Search) (notifier.Page, error) {
	if s.Since.IsZero() {
		return r.older, nil
	}
	return r.own, nil
}

func TestSearchPage_CursorDoesNotRepeatResults(t *testing.T) {
	t.Parallel()
	for stoppedAt, want := range map[notifier.ID]notifier.ID{{9}: {5}, {2}: {2}, {}: {}} {
		ranges := twoRanges{own: notifier.Page{IDs: []notifier.ID{{7}, {5}}}, older: notifier.Page{Next: stoppedAt}}
		s := &Service{ledger: store.New(ranges)}
		page, err := s.searchPage(t.Context(), notifier.Search{Filter: notifier.Filter{Since: time.Now()}, OlderUnfinished: true, Limit: 50})
		if err != nil || page.Next != want {
			t.Errorf("stopped at %v: got the cursor %v, %v; want %v", stoppedAt, page.Next, err, want)
		}
	}
}
