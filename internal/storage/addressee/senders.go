package addressee

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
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

// FindSenders searches for s.Address since s.Since in one pass for all tenants and spellings, newest first. It stops
// after half of the time that ctx has left, so that the caller can still use the result.
func FindSenders(ctx context.Context, s *notifier.Search, tenants []string, l ledger.SearchSnapshot) (found Senders, err error) {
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
	byPage := indexKeys(tenants, s.Address)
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
			for _, page := range pages {
				for key := range page.Keys(number) {
					if names, ok := wanted[key]; ok {
						found.Tenants = append(found.Tenants, names...)
						delete(wanted, key)
					}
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

// indexKeys returns, by page number, the keys under which the search index may list an address, and the tenants of
// each. The index hashes the address as it was spelled, together with its tenant.
func indexKeys(tenants []string, address string) map[int]map[ledger.Entry][]string {
	byPage := map[int]map[ledger.Entry][]string{}
	for _, spelled := range append(reach.OtherSpellings(address), address) {
		for _, tenant := range tenants {
			key := ledger.AddressEntry(tenant, spelled)
			if byPage[key.Page] == nil {
				byPage[key.Page] = map[ledger.Entry][]string{}
			}
			byPage[key.Page][key] = append(byPage[key.Page][key], tenant)
		}
	}
	return byPage
}
