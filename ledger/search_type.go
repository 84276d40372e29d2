package ledger

import (
	"bytes"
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
	// rareTypes is the most notifications that a type can have in one index segment and still
	// count as rare.
	rareTypes = 32
	// oftenAt is a special value stored in place of an index entry's time offset. It means
	// that the type has too many notifications in this segment to list them individually.
	oftenAt = 1<<(8*(entrySize-hashBytes)) - 1
)

// typeEntry returns the entry for a tenant's notification type.
func typeEntry(tenant, typ string) Entry {
	e := entryOf(tenant, "t", typ)
	e.Page = TypesPage
	return e
}

// at encodes the entry with its time, given in milliseconds since Stretch.From.
func (e *Entry) at(ms int64) (entry [entrySize]byte) {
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
	if n > rareTypes+1 {
		return
	}
	s.types[e.hash] = n
	entry, page := e.at(id.Time().UnixMilli()-s.From), s.Pages[TypesPage]
	if n > rareTypes {
		var others []byte
		for one := range slices.Chunk(page, entrySize) {
			if !bytes.HasPrefix(one, e.hash[:]) {
				others = append(others, one...)
			}
		}
		entry, page = e.at(oftenAt), others
	}
	s.Pages[TypesPage] = append(page, entry[:]...)
}

// often reports whether this index page cannot be used to find notifications of type e,
// because the type was too common to list or the page is missing. The caller must then
// scan the page's time range.
func (p *Page) often(e Entry) bool {
	return len(p.Entries) == 0 || slices.Contains(p.Find(e), p.From+oftenAt)
}

// typed finds notifications by type. It uses the search index where the type is rare and
// scans elsewhere.
type typed struct{ named }

func newTyped(ctx context.Context, s *notifier.Search, l Looker) (*typed, error) {
	from, to, err := l.Listed(ctx)
	return &typed{named{Looker: l, entry: typeEntry(s.Tenant, s.Type), listed: Range{Lowest(from), Lowest(to)}}}, err
}

// Older returns the next batch of candidates, newest first. It uses the search index for the
// range that it covers, and scans newer and older notifications directly.
func (d *typed) Older(ctx context.Context, in Range, n int) (Older, error) {
	if compare(in.To, d.listed.To) > 0 || compare(in.To, d.listed.From) <= 0 {
		return d.named.Older(ctx, in, n)
	}
	pages, err := d.Pages(ctx, TypesPage, Range{later(in.From, d.listed.From), in.To}, pagesAtOnce)
	if err != nil {
		return Older{}, err
	}
	last := len(pages) < pagesAtOnce
	// Skip index segments that the previous batch finished.
	pages = slices.DeleteFunc(pages, func(p Page) bool { return compare(Lowest(p.From), in.To) >= 0 })
	rare := func(p Page) bool { return !p.often(d.entry) }
	walked := slices.IndexFunc(pages, rare)
	if walked < 0 {
		walked = len(pages)
	}
	if walked > 0 {
		from := Lowest(pages[walked-1].From)
		out, err := d.Looker.Older(ctx, Range{later(in.From, from), in.To}, n)
		if out.Next.IsZero() {
			out.Next = from
		}
		return out, err
	}
	if end := slices.IndexFunc(pages, func(p Page) bool { return !rare(p) }); end >= 0 {
		pages, last = pages[:end], false
	}
	out, err := d.listedOn(ctx, pages, last, in, n)
	if out.Next.IsZero() {
		out.Next = d.listed.From
	}
	return out, err
}
