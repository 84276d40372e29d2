package ledger

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// fakeSnapshot holds n notifications for one recipient, one millisecond apart. The search index
// covers the positions [unlisted, listed).
type fakeSnapshot struct {
	SearchSnapshot
	n, unlisted, listed int

	fits func(i int) bool
	// typed reports whether a notification has the type "digest". If it is nil, all do.
	typed  func(i int) bool
	looked int
	// stretch is the number of notifications per index segment, at least 10.
	stretch int
}

func (m *fakeSnapshot) idAt(i int) notifier.ID { return Lowest(int64(1000 + i)) }

func (m *fakeSnapshot) Older(_ context.Context, in Range, n int) (out Older, err error) {
	for i := min(m.n, int(in.To.Time().UnixMilli())-1000) - 1; i >= 0 && compareIDs(m.idAt(i), in.From) >= 0; i-- {
		if out.Rows == n {
			out.Next = m.idAt(i + 1)
			break
		}
		out.Rows, out.IDs = out.Rows+1, append(out.IDs, m.idAt(i))
	}
	m.looked += out.Rows
	return out, nil
}

func (m *fakeSnapshot) HasFutureIDs(context.Context) (bool, error) { return false, nil }

func (m *fakeSnapshot) Listed(context.Context) (from, to int64, err error) {
	if m.listed == 0 {
		return 0, 0, nil
	}
	return int64(1000 + m.unlisted), int64(1000 + m.listed), nil
}

func (m *fakeSnapshot) Pages(_ context.Context, number int, in Range, n int) (pages []Page, err error) {
	size := max(10, m.stretch)
	for from := (m.listed - 1) / size * size; from >= 0 && len(pages) < n; from -= size {
		s := Stretch{From: int64(1000 + from), To: int64(1000 + min(from+size, m.listed))}
		for i := from; i < from+size && i < m.listed; i++ {
			if i >= m.unlisted {
				s.Add(m.idAt(i), "shop", "u_1", "")
				if m.typed == nil || m.typed(i) {
					s.AddType(m.idAt(i), "shop", "digest")
				} else {
					s.AddType(m.idAt(i), "shop", "order_shipped")
				}
			}
		}
		if s.From <= in.To.Time().UnixMilli() && s.To > in.From.Time().UnixMilli() {
			pages = append(pages, Page{From: s.From, Entries: s.Pages[number]})
		}
	}
	return pages, nil
}

func (m *fakeSnapshot) Accepted(_ context.Context, at []int64) (ids []notifier.ID, scanned int, err error) {
	for _, ms := range at {
		ids = append(ids, Lowest(ms))
	}
	return ids, len(ids), nil
}

func (m *fakeSnapshot) Read(_ context.Context, ids []notifier.ID) (seen []Seen, err error) {
	for _, id := range ids {
		if m.fits(int(id.Time().UnixMilli()) - 1000) {
			seen = append(seen, Seen{Notification: notifier.Notification{ID: id}})
		}
	}
	return seen, nil
}

func matchAll(int) bool  { return true }
func matchNone(int) bool { return false }

// A search without matches stops at the row limit, and the next page continues from there.
func TestSearch_StopsAtRowLimit(t *testing.T) {
	t.Parallel()
	m := &fakeSnapshot{n: 2*searchRows + searchRows/2, fits: matchNone}
	s, pages := notifier.Search{Limit: 50}, 0
	for pages == 0 || !s.Before.IsZero() {
		m.looked = 0
		page, err := Search(t.Context(), &s, m)
		if err != nil || len(page.IDs) != 0 {
			t.Fatalf("got %v, %v; want nothing", page.IDs, err)
		}
		if m.looked > searchRows+maxSearchBatch {
			t.Errorf("page %d read %d rows, want about %d", pages, m.looked, searchRows)
		}
		s.Before = page.Next
		pages++
	}
	if pages != 3 {
		t.Errorf("got %d pages, want 3", pages)
	}
}

// A search may stop at another tenant's notification, so a cursor must not reveal an ID that is not in the results.
func TestSearch_CursorHidesOtherTenantsIDs(t *testing.T) {
	t.Parallel()
	m := &fakeSnapshot{n: searchRows + searchRows/2, fits: matchNone}
	page, err := Search(t.Context(), &notifier.Search{Limit: 50}, m)
	if err != nil || page.Next.IsZero() {
		t.Fatalf("got %v, %v; want a page that is not the last", page, err)
	}
	at := m.idAt(int(page.Next.Time().UnixMilli()) - 1000)
	if page.Next == at {
		t.Errorf("the cursor %v reveals a notification ID", page.Next)
	}
	for _, found := range []notifier.ID{at, page.Next} { // a result in the same millisecond, or equal to the cursor
		if got := maskCursor(at, []notifier.ID{m.idAt(m.n), found}); got != found {
			t.Errorf("with the result %v: got the cursor %v, want that result", found, got)
		}
	}
	if got := maskCursor(at, []notifier.ID{m.idAt(m.n)}); got != page.Next {
		t.Errorf("with only a newer result: got %v, want %v", got, page.Next)
	}
}

// A search by recipient returns each notification once, for any page size and index coverage.
func TestSearch_PaginatesByRecipient(t *testing.T) {
	t.Parallel()
	const n = 160
	for _, listed := range [][2]int{{0, 0}, {0, 1}, {0, 77}, {0, n}, {30, 77}, {77, n}} {
		for _, limit := range []int{1, 7, 49, 50, 51, n - 1, n, n + 1} {
			m := &fakeSnapshot{n: n, unlisted: listed[0], listed: listed[1], fits: matchAll}
			s := notifier.Search{Tenant: "shop", Filter: notifier.Filter{Recipient: "u_1"}, Limit: limit}
			var got, want []notifier.ID
			for {
				page, err := Search(t.Context(), &s, m)
				if err != nil || len(page.IDs) > limit {
					t.Fatalf("got %d of %d, %v", len(page.IDs), limit, err)
				}
				got = append(got, page.IDs...)
				if s.Before = page.Next; s.Before.IsZero() {
					break
				}
			}
			for i := range n {
				want = append(want, m.idAt(n-1-i))
			}
			if !slices.Equal(got, want) {
				t.Errorf("indexed %v, limit %d: got %d notifications, want %d, newest first", listed, limit, len(got), n)
			}
		}
	}
}

// A search by type returns each notification once, whether the type is rare or common. Index
// segments in which it is rare are not scanned.
func TestSearch_PaginatesByType(t *testing.T) {
	t.Parallel()
	const n, size = 1000, 100
	for name, typed := range map[string]func(int) bool{
		"rare": func(i int) bool { return i%50 == 3 }, "at the rare limit": func(i int) bool { return i%size < maxRareCount },
		"above the rare limit": func(i int) bool { return i%size <= maxRareCount }, "frequent": func(i int) bool { return i%2 == 0 },
		"now and then": func(i int) bool { return i/size%3 == 1 || i%size == 0 }, "once": func(i int) bool { return i == 5 }, "never": matchNone,
	} {
		for _, listed := range [][2]int{{0, 0}, {0, n - 30}, {0, n}, {300, n - size}} {
			for _, limit := range []int{1, 7, 50, n} {
				m := &fakeSnapshot{n: n, unlisted: listed[0], listed: listed[1], stretch: size, fits: typed, typed: typed}
				s := notifier.Search{Tenant: "shop", Filter: notifier.Filter{Type: "digest"}, Limit: limit}
				var got, want []notifier.ID
				for pages := 0; pages == 0 || !s.Before.IsZero(); pages++ {
					page, err := Search(t.Context(), &s, m)
					if err != nil || len(page.IDs) > limit || pages > n {
						t.Fatalf("got %d of %d on page %d, %v", len(page.IDs), limit, pages, err)
					}
					got, s.Before = append(got, page.IDs...), page.Next
				}
				for i := range n {
					if typed(n - 1 - i) {
						want = append(want, m.idAt(n-1-i))
					}
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s, indexed %v, limit %d: got %d notifications, want %d, newest first", name, listed, limit, len(got), len(want))
				}
				if listed == [2]int{0, n} && (name == "once" || name == "never") && m.looked > 0 {
					t.Errorf("%s: scanned %d notifications, want only index lookups", name, m.looked)
				}
			}
		}
	}
}

// crowdedSnapshot is a fakeSnapshot whose notifications each share their millisecond with those of other recipients.
type crowdedSnapshot struct {
	*fakeSnapshot
	scanned int
}

const crowdSize = 1000

func (m *crowdedSnapshot) Accepted(ctx context.Context, at []int64) ([]notifier.ID, int, error) {
	m.scanned += crowdSize * len(at)
	ids, _, err := m.fakeSnapshot.Accepted(ctx, at)
	return ids, crowdSize * len(at), err
}

// The scan of many unindexed notifications does not enlarge the scan of crowded milliseconds that follows it.
func TestSearch_LimitsScanOfCrowdedMilliseconds(t *testing.T) {
	t.Parallel()
	const listed, unlisted = 2000, 3000
	for name, c := range map[string]struct {
		filter          notifier.Filter
		every, limit    int
		wantFirstPage   int
		maxMilliseconds int
	}{
		"recipient":             {notifier.Filter{Recipient: "u_1"}, 1, 50, 50, 52},
		"recipient, large page": {notifier.Filter{Recipient: "u_1"}, 1, 1000, 1000, 1002},
		"recipient and type":    {notifier.Filter{Recipient: "u_1", Type: "digest"}, 100, 50, 2, minScanStep},
	} {
		fits := func(i int) bool { return i < listed && i%c.every == 0 }
		m := &crowdedSnapshot{fakeSnapshot: &fakeSnapshot{n: listed + unlisted, listed: listed, stretch: 500, fits: fits}}
		s := notifier.Search{Tenant: "shop", Filter: c.filter, Limit: c.limit}
		var got, want []notifier.ID
		for pages := 0; pages == 0 || !s.Before.IsZero(); pages++ {
			m.scanned = 0
			page, err := Search(t.Context(), &s, m)
			if err != nil || pages > listed {
				t.Fatalf("%s: got %v on page %d", name, err, pages)
			}
			if pages == 0 && (len(page.IDs) != c.wantFirstPage || m.scanned > c.maxMilliseconds*crowdSize) {
				t.Errorf("%s: found %d in %d rows, want %d in %d", name, len(page.IDs), m.scanned, c.wantFirstPage, c.maxMilliseconds*crowdSize)
			}
			got, s.Before = append(got, page.IDs...), page.Next
		}
		for i := listed - 1; i >= 0; i-- {
			if fits(i) {
				want = append(want, m.idAt(i))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %d notifications, want %d, newest first", name, len(got), len(want))
		}
	}
}

func TestStretch_Full(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, tc := range []struct {
		n     int
		since time.Duration
		want  bool
	}{
		{0, 2 * time.Hour, false}, {1, time.Minute, false}, {1, 2 * time.Hour, true}, {DirectoryStretch - 1, time.Minute, false}, {DirectoryStretch, 0, true},
	} {
		s := Stretch{From: now.Add(-tc.since).UnixMilli()}
		if got := s.Full(tc.n, now); got != tc.want {
			t.Errorf("%d notifications in %s: got %v, want %v", tc.n, tc.since, got, tc.want)
		}
	}
}

// Find returns the exact millisecond of each entry, even long after the segment's start.
func TestStretch_Find(t *testing.T) {
	t.Parallel()
	from := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	s := Stretch{From: from.UnixMilli()}
	at := []time.Duration{0, time.Millisecond, time.Hour, 500 * 24 * time.Hour}
	for i, after := range at {
		for _, who := range []string{"ann", "bob"} {
			if who == "ann" || i == 1 {
				s.Add(notifier.NewID(from.Add(after), uint16(i), [8]byte{}), "shop", who, who+"@example.com")
			}
		}
	}
	for e, want := range map[Entry][]time.Duration{
		RecipientEntry("shop", "ann"):             {at[3], at[2], at[1], at[0]},
		AddressEntry("shop", "Ann@Example.com"):   {at[3], at[2], at[1], at[0]},
		RecipientEntry("shop", "bob"):             {at[1]},
		RecipientEntry("other", "ann"):            nil,
		RecipientEntry("shop", "ann@example.com"): nil,
	} {
		p := Page{From: s.From, Entries: s.Pages[e.Page]}
		var got []time.Duration
		for _, ms := range p.Find(e) {
			got = append(got, time.UnixMilli(ms).Sub(from))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v: got %v, want %v", e, got, want)
		}
	}
}
