package addressee

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// index is a ledger whose notifications are all in the search index. Its segments are oldest first.
type index struct {
	ledger.SearchSnapshot
	segments []ledger.Stretch
}

func (x *index) Listed(context.Context) (from, to int64, err error) {
	return 0, x.segments[len(x.segments)-1].To, nil
}

func (*index) Older(context.Context, ledger.Range, int) (ledger.Older, error) {
	return ledger.Older{}, nil
}

func (x *index) Pages(_ context.Context, number int, in ledger.Range, n int) (pages []ledger.Page, err error) {
	for _, s := range slices.Backward(x.segments) {
		if len(pages) < n && s.From <= in.To.Time().UnixMilli() && s.To > in.From.Time().UnixMilli() {
			pages = append(pages, ledger.Page{From: s.From, Entries: s.Pages[number]})
		}
	}
	return pages, nil
}

func TestFindSenders_ReadsEverySegmentAndSpelling(t *testing.T) {
	t.Parallel()
	x := &index{segments: make([]ledger.Stretch, 2*indexSegments+50)}
	var tenants, want []string
	for i := range x.segments {
		s := &x.segments[i]
		s.From, s.To = int64(i+1)*1000, int64(i+2)*1000
		sender, other := fmt.Sprintf("sender%03d", i), fmt.Sprint("other", i)
		s.Add(ledger.Lowest(s.From), sender, "u_1", []string{"+44 7700 900123", "+44 07700 900123"}[i%2])
		s.Add(ledger.Lowest(s.From), other, "u_1", "+447700900124")
		tenants, want = append(tenants, sender, other), append(want, sender)
	}
	got, err := FindSenders(t.Context(), &notifier.Search{Filter: notifier.Filter{Address: "+447700900123"}}, tenants, x)
	if slices.Sort(got.Tenants); err != nil || !slices.Equal(got.Tenants, want) {
		t.Errorf("got %v, %v; want the %d senders", got.Tenants, err, len(want))
	}
}
