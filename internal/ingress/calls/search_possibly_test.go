package calls

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// unnarrowedLedger returns every notification as a candidate. Its IDs count down from 250, and every twentieth
// notification was sent twice.
type unnarrowedLedger struct {
	Backend
	delay time.Duration
}

func (l unnarrowedLedger) Search(_ context.Context, s notifier.Search) (page notifier.Page, err error) {
	time.Sleep(l.delay)
	next := byte(250)
	if !s.Before.IsZero() {
		next = s.Before[0] - 1
	}
	for ; next > 0 && len(page.IDs) < s.Limit; next-- {
		page.IDs = append(page.IDs, notifier.ID{next})
	}
	if next > 0 {
		page.Next = notifier.ID{next + 1}
	}
	return page, nil
}

func (unnarrowedLedger) Notification(_ context.Context, _ string, id notifier.ID) (*notifier.Notification, error) {
	d := notifier.DeliveryState{State: notifier.StateSent, PossibleEffects: 1}
	if id[0]%20 == 0 {
		d.PossibleEffects = 2
	}
	return &notifier.Notification{ID: id, Deliveries: []notifier.DeliveryState{d}}, nil
}

func (l unnarrowedLedger) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (all []*notifier.Notification, _ error) {
	for _, id := range ids {
		n, err := l.Notification(ctx, tenant, id)
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func TestSearchByPossibility_Pages(t *testing.T) {
	t.Parallel()
	all := []int{240, 220, 200, 180, 160, 140, 120, 100, 80, 60, 40, 20}
	for name, c := range map[string]struct {
		limit int
		delay time.Duration
		want  [][]int
	}{
		"one page":    {limit: 50, want: [][]int{all}},
		"small pages": {limit: 4, want: slices.Collect(slices.Chunk(all, 4))},
		"slow ledger": {limit: 50, delay: 600 * time.Millisecond, want: slices.Collect(slices.Chunk(all, 5))},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := unnarrowedLedger{delay: c.delay}
			svc := &Service{Config: Config{Backend: l}}
			s := notifier.Search{Possibly: notifier.PossiblyDuplicated, Limit: c.limit}
			var got [][]int
			for more := true; more; more = !s.Before.IsZero() {
				found, next, err := svc.searchByPossibility(t.Context(), &Caller{}, s)
				if err != nil {
					t.Fatal(err)
				}
				var page []int
				for _, n := range found {
					page = append(page, int(n.ID[0]))
				}
				got = append(got, page)
				s.Before = next
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		})
	}
}
