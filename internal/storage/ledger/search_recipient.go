package ledger

import (
	"cmp"
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

const (
	// pagesPerQuery is the number of search index pages read per query.
	pagesPerQuery = 500
	// minScanStep is the smallest number of milliseconds that a batch scans before it checks the row limit.
	minScanStep = 256
)

// indexSearch finds notifications by recipient or address. It uses the search index (see
// directory.go) and scans the ranges that the index does not cover.
type indexSearch struct {
	SearchSnapshot
	entry Entry
	// others holds the entries of a phone number's other spellings.
	others []Entry
	// listed is the range that the search index covers.
	listed Range
	// pageEntries is the number of index entries that fill a page of results if they all match.
	pageEntries int
	// expectsMatches is true if the search filters on nothing but the entry, until its first index lookup.
	expectsMatches bool
}

// entriesForPage returns indexSearch.pageEntries. One more entry shows that there is a next page, and the entry of the
// cursor's millisecond may have no matches left.
func entriesForPage(s *notifier.Search) int { return max(s.Limit+2, minSearchBatch) }

// filtersOnlyOnEntry reports whether s selects a recipient or an address in a time range, and nothing else.
func filtersOnlyOnEntry(s *notifier.Search) bool {
	plain := notifier.Filter{Recipient: s.Recipient, Since: s.Since, Until: s.Until}
	if s.Recipient == "" {
		plain.Address = s.Address
	}
	return s.Filter == plain && len(s.States) == 0 && len(s.Types) == 0
}

func newIndexSearch(ctx context.Context, s *notifier.Search, l SearchSnapshot) (SearchSnapshot, error) {
	entry := RecipientEntry(s.Tenant, s.Recipient)
	var others []Entry
	if s.Recipient == "" {
		entry = AddressEntry(s.Tenant, s.Address)
		for _, spelled := range reach.OtherSpellings(s.Address) {
			others = append(others, AddressEntry(s.Tenant, spelled))
		}
	}
	from, to, err := l.Listed(ctx)
	search := &indexSearch{
		SearchSnapshot: l, entry: entry, others: others, listed: Range{Lowest(from), Lowest(to)},
		pageEntries: entriesForPage(s), expectsMatches: filtersOnlyOnEntry(s),
	}
	return &batchSplitter{SearchSnapshot: search}, err
}

// Older returns the next batch of candidates, newest first. It uses the search index for the
// range that it covers, and scans newer and older notifications directly.
func (d *indexSearch) Older(ctx context.Context, in Range, n int) (Older, error) {
	if compareIDs(in.To, d.listed.To) > 0 {
		return d.scanBackTo(ctx, d.listed.To, in, n)
	}
	if compareIDs(in.To, d.listed.From) <= 0 {
		return d.SearchSnapshot.Older(ctx, in, n)
	}
	if d.expectsMatches {
		// The batch size has grown during the scan of unindexed notifications, which rarely match.
		n = min(n, d.pageEntries)
		d.expectsMatches = false
	}
	out, err := d.lookUpSpellings(ctx, Range{laterID(in.From, d.listed.From), in.To}, n)
	out.Next = cmp.Or(out.Next, d.listed.From)
	return out, err
}

// scanBackTo scans the part of a range that starts at from, without the search index. The search then continues at from.
func (d *indexSearch) scanBackTo(ctx context.Context, from notifier.ID, in Range, n int) (Older, error) {
	out, err := d.SearchSnapshot.Older(ctx, Range{laterID(in.From, from), in.To}, n)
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
		other := indexSearch{SearchSnapshot: d.SearchSnapshot, entry: entry, pageEntries: d.pageEntries}
		more, err := other.lookUpIndex(ctx, in, n)
		if err != nil {
			return Older{}, err
		}
		out.IDs = append(out.IDs, more.IDs...)
		out.Next = laterID(out.Next, more.Next)
		out.Rows = max(out.Rows, more.Rows) // a search reaches as far back for a number as for any address
	}
	out.IDs = slices.DeleteFunc(out.IDs, func(id notifier.ID) bool { return compareIDs(id, out.Next) < 0 })
	out.IDs = sortNewestFirst(out.IDs)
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
	oldest, newest := in.From.Time().UnixMilli(), in.To.Time().UnixMilli()
	// at repeats a millisecond for each of its entries, so that its length estimates the number of matches.
	var at []int64
	for i := 0; i < len(pages) && len(at) < n; i++ {
		for _, ms := range pages[i].Find(d.entry) {
			// The range includes its newest millisecond, of which the previous batch may have read only a part. That
			// millisecond counts once. Otherwise, its entries could fill the batch, and the search would not advance.
			repeatsNewest := ms == newest && len(at) > 0
			if ms >= oldest && ms <= newest && !repeatsNewest {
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
	err := d.addCandidates(ctx, &out, slices.Compact(at), in)
	return out, err
}

// addCandidates adds the candidates of the given milliseconds to a batch. It scans them in growing steps, and ends the
// batch early if they exceed the row limit. The first step covers a full page of results.
func (d *indexSearch) addCandidates(ctx context.Context, batch *Older, at []int64, in Range) error {
	for step := max(d.pageEntries, minScanStep); len(at) > 0; step *= 2 {
		part := at[:min(step, len(at))]
		at = at[len(part):]
		ids, rows, err := d.Accepted(ctx, part)
		if err != nil {
			return err
		}
		for _, id := range ids {
			if compareIDs(id, in.To) < 0 && compareIDs(id, in.From) >= 0 {
				batch.IDs = append(batch.IDs, id)
			}
		}
		batch.Rows += rows
		if len(at) > 0 && batch.Rows >= searchRows {
			batch.Next = Lowest(part[len(part)-1])
			break
		}
	}
	return nil
}
