package ledger

import (
	"cmp"
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reach"
)

// pagesPerQuery is the number of search index pages read per query.
const pagesPerQuery = 500

// indexSearch finds notifications by recipient or address. It uses the search index (see
// directory.go) and scans the ranges that the index does not cover.
type indexSearch struct {
	Looker
	entry Entry
	// others holds the entries of a phone number's other spellings.
	others []Entry
	// listed is the range that the search index covers.
	listed Range
}

func newIndexSearch(ctx context.Context, s *notifier.Search, l Looker) (*indexSearch, error) {
	entry := RecipientEntry(s.Tenant, s.Recipient)
	var others []Entry
	if s.Recipient == "" {
		entry = AddressEntry(s.Tenant, s.Address)
		for _, spelled := range reach.OtherSpellings(s.Address) {
			others = append(others, AddressEntry(s.Tenant, spelled))
		}
	}
	from, to, err := l.Listed(ctx)
	return &indexSearch{Looker: l, entry: entry, others: others, listed: Range{Lowest(from), Lowest(to)}}, err
}

// Older returns the next batch of candidates, newest first. It uses the search index for the
// range that it covers, and scans newer and older notifications directly.
func (d *indexSearch) Older(ctx context.Context, in Range, n int) (Older, error) {
	if compareIDs(in.To, d.listed.To) > 0 {
		return d.scanBackTo(ctx, d.listed.To, in, n)
	}
	if compareIDs(in.To, d.listed.From) <= 0 {
		return d.Looker.Older(ctx, in, n)
	}
	out, err := d.lookUpSpellings(ctx, Range{laterID(in.From, d.listed.From), in.To}, n)
	out.Next = cmp.Or(out.Next, d.listed.From)
	return out, err
}

// scanBackTo scans the part of a range that starts at from, without the search index. The search then continues at from.
func (d *indexSearch) scanBackTo(ctx context.Context, from notifier.ID, in Range, n int) (Older, error) {
	out, err := d.Looker.Older(ctx, Range{laterID(in.From, from), in.To}, n)
	out.Next = cmp.Or(out.Next, from)
	return out, err
}

func laterID(a, b notifier.ID) notifier.ID {
	if compareIDs(a, b) > 0 {
		return a
	}
	return b
}

// lookUpSpellings merges the candidates of all entries. The batch ends where the shortest of their batches does.
func (d *indexSearch) lookUpSpellings(ctx context.Context, in Range, n int) (Older, error) {
	out, err := d.lookUpIndex(ctx, in, n)
	if err != nil || len(d.others) == 0 {
		return out, err
	}
	for _, entry := range d.others {
		other := indexSearch{Looker: d.Looker, entry: entry}
		more, err := other.lookUpIndex(ctx, in, n)
		if err != nil {
			return Older{}, err
		}
		out.IDs = append(out.IDs, more.IDs...)
		out.Next = laterID(out.Next, more.Next)
		out.Rows = max(out.Rows, more.Rows) // a search reaches as far back for a number as for any address
	}
	out.IDs = slices.DeleteFunc(out.IDs, func(id notifier.ID) bool { return compareIDs(id, out.Next) < 0 })
	slices.SortFunc(out.IDs, func(a, b notifier.ID) int { return compareIDs(b, a) })
	out.IDs = slices.Compact(out.IDs)
	return out, nil
}

func (d *indexSearch) lookUpIndex(ctx context.Context, in Range, n int) (Older, error) {
	pages, err := d.Pages(ctx, d.entry.Page, in, pagesPerQuery)
	if err != nil {
		return Older{}, err
	}
	return d.candidatesFromPages(ctx, pages, len(pages) < pagesPerQuery, in, n)
}

// candidatesFromPages returns the notifications that the given index pages list for the recipient,
// address or type being searched. last is true if there are no older pages to read.
func (d *indexSearch) candidatesFromPages(ctx context.Context, pages []Page, last bool, in Range, n int) (Older, error) {
	out := Older{Rows: len(pages)}
	var at []int64
	for i := 0; i < len(pages) && len(at) < n; i++ {
		for _, ms := range pages[i].Find(d.entry) {
			// The comparison is inclusive because the previous batch may have read only some of the
			// notifications accepted in the boundary millisecond.
			if ms <= in.To.Time().UnixMilli() && ms >= in.From.Time().UnixMilli() {
				at = append(at, ms)
			}
		}
		if out.Next = Lowest(pages[i].From); i == len(pages)-1 && last {
			out.Next = notifier.ID{}
		}
	}
	if len(at) > n {
		at = at[:n]
		out.Next = Lowest(at[n-1])
	}
	if len(at) == 0 {
		return out, nil
	}
	ids, err := d.Accepted(ctx, at)
	for _, id := range ids {
		if compareIDs(id, in.To) < 0 && compareIDs(id, in.From) >= 0 {
			out.IDs = append(out.IDs, id)
		}
	}
	out.Rows += len(ids)
	return out, err
}
