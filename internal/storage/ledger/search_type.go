package ledger

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/notifier/notifier"
)

// Scanning recent notifications finds common types quickly, but not rare ones. Each index
// segment (Stretch) therefore has a page that lists the notifications of its rare types and
// flags the other types as common.

const (
	// TypesPage is the number of the page that indexes types. Index segments written by older
	// releases lack it.
	TypesPage = DirectoryPages
	// maxRareCount is the most notifications that a type can have in one index segment and still
	// count as rare.
	maxRareCount = 32
	// commonTypeOffset is a special value stored in place of an index entry's time offset. It means
	// that the type has too many notifications in this segment to list them individually.
	commonTypeOffset = 1<<(8*(entrySize-hashBytes)) - 1
)

func typeEntry(tenant, typ string) Entry {
	e := hashEntry(tenant, "t", typ)
	e.Page = TypesPage
	return e
}

// encodeWithOffset encodes the entry with its time, given in milliseconds since Stretch.From.
func (e *Entry) encodeWithOffset(ms int64) (entry [entrySize]byte) {
	binary.BigEndian.PutUint64(entry[:], uint64(ms))
	copy(entry[:], e.hash[:])
	return entry
}

// AddType indexes a notification by type. Add notifications oldest first.
func (s *Stretch) AddType(id notifier.ID, tenant, typ string) {
	e := typeEntry(tenant, typ)
	if s.types == nil {
		s.types = make(map[[hashBytes]byte]int)
	}
	n := s.types[e.hash] + 1
	if n > maxRareCount+1 {
		return
	}
	s.types[e.hash] = n
	entry, page := e.encodeWithOffset(id.Time().UnixMilli()-s.From), s.Pages[TypesPage]
	if n > maxRareCount {
		var others []byte
		for one := range slices.Chunk(page, entrySize) {
			if !bytes.HasPrefix(one, e.hash[:]) {
				others = append(others, one...)
			}
		}
		entry, page = e.encodeWithOffset(commonTypeOffset), others
	}
	s.Pages[TypesPage] = append(page, entry[:]...)
}

// requiresScan reports whether this index page cannot be used to find notifications of type e,
// because the type was too common to list or the page is missing. The caller must then
// scan the page's time range.
func (p *Page) requiresScan(e Entry) bool {
	return len(p.Entries) == 0 || slices.Contains(p.Find(e), p.From+commonTypeOffset)
}

// typeSearch finds notifications by type. It uses the search index where the type is rare and
// scans elsewhere.
type typeSearch struct{ indexSearch }

func newTypeSearch(ctx context.Context, s *notifier.Search, l SearchSnapshot) (SearchSnapshot, error) {
	from, to, err := l.Listed(ctx)
	search := &typeSearch{indexSearch{SearchSnapshot: l, entry: typeEntry(s.Tenant, s.Type), listed: Range{Lowest(from), Lowest(to)}, pageEntries: entriesForPage(s)}}
	return &batchSplitter{SearchSnapshot: search}, err
}

// Older returns the next batch of candidates, newest first. It uses the search index for the
// range that it covers, and scans newer and older notifications directly.
func (d *typeSearch) Older(ctx context.Context, in Range, n int) (Older, error) {
	if compareIDs(in.To, d.listed.To) > 0 || compareIDs(in.To, d.listed.From) <= 0 {
		return d.indexSearch.Older(ctx, in, n)
	}
	pages, err := d.Pages(ctx, TypesPage, Range{laterID(in.From, d.listed.From), in.To}, pagesPerQuery)
	if err != nil {
		return Older{}, err
	}
	last := len(pages) < pagesPerQuery
	// Skip index segments that the previous batch finished.
	pages = slices.DeleteFunc(pages, func(p Page) bool { return compareIDs(Lowest(p.From), in.To) >= 0 })
	rare := func(p Page) bool { return !p.requiresScan(d.entry) }
	walked := slices.IndexFunc(pages, rare)
	if walked < 0 {
		walked = len(pages)
	}
	if walked > 0 {
		return d.scanBackTo(ctx, Lowest(pages[walked-1].From), in, n)
	}
	if end := slices.IndexFunc(pages, func(p Page) bool { return !rare(p) }); end >= 0 {
		pages, last = pages[:end], false
	}
	out, err := d.candidatesFromPages(ctx, pages, last, in, n)
	out.Next = cmp.Or(out.Next, d.listed.From)
	return out, err
}
