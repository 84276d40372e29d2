package addressee

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Senders is the result of searching all tenants for an address. It can include false matches.
type Senders struct {
	// Tenants have the address in the search index.
	Tenants []string
	// Unindexed are the newest notifications to the address that the index does not cover.
	Unindexed []notifier.ID
}

// One query reads up to scanRows deliveries, or one page from each of up to indexSegments segments of the search index.
const scanRows, indexSegments = 5000, 100

// maxUnindexed limits Senders.Unindexed, because the caller reads each notification to learn its tenant.
const maxUnindexed = 100

// FindSenders searches for s.Address since s.Since in one pass for all tenants, newest first. It stops after half of the
// time that ctx has left, so that the caller can still use the result.
func FindSenders(ctx context.Context, s *notifier.Search, tenants []string, l ledger.Looker) (found Senders, err error) {
	deadline, limited := ctx.Deadline()
	stop := time.Now().Add(time.Until(deadline) / 2)
	continues := func(in ledger.Range) bool {
		return err == nil && slices.Compare(in.From[:], in.To[:]) < 0 && (!limited || time.Now().Before(stop))
	}
	scan := func(in ledger.Range) {
		for continues(in) {
			var got ledger.Older
			got, err = l.Older(ctx, in, scanRows)
			found.Unindexed, in.To = append(found.Unindexed, got.IDs...), got.Next
		}
	}
	// The index hashes an address together with its tenant.
	byPage := map[int]map[ledger.Entry][]string{}
	for _, tenant := range tenants {
		e := ledger.AddressEntry(tenant, s.Address)
		if byPage[e.Page] == nil {
			byPage[e.Page] = map[ledger.Entry][]string{}
		}
		byPage[e.Page][e] = append(byPage[e.Page][e], tenant)
	}
	since := s.Since.UnixMilli()
	from, to, err := l.Listed(ctx)
	scan(ledger.Range{From: ledger.Lowest(max(to, since)), To: ledger.Lowest(1<<48 - 1)})
	for in := (ledger.Range{From: ledger.Lowest(max(from, since)), To: ledger.Lowest(to)}); continues(in); {
		var next int64
		for number, wanted := range byPage {
			pages, err := l.Pages(ctx, number, in, indexSegments)
			if err != nil {
				return found, err
			}
			if len(pages) == indexSegments {
				next = max(next, pages[indexSegments-1].From-1)
			}
			for e, names := range wanted {
				if slices.ContainsFunc(pages, func(p ledger.Page) bool { return p.Find(e) != nil }) {
					found.Tenants = append(found.Tenants, names...)
					delete(wanted, e)
				}
			}
		}
		in.To = ledger.Lowest(next)
	}
	scan(ledger.Range{From: ledger.Lowest(since), To: ledger.Lowest(from)})
	if len(found.Unindexed) > maxUnindexed && len(tenants) <= maxUnindexed {
		return Senders{Tenants: tenants}, err
	}
	found.Unindexed = found.Unindexed[:min(len(found.Unindexed), maxUnindexed)]
	return found, err
}
