//go:build measure

package ledgertest

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Filled is a ledger populated for search benchmarks, with consecutive notifications
// to u_0 (u_0@example.com), u_1 and so on. In each thousand, the first is rejected,
// the second is unknown, and the third and fourth have delivered and rejected
// receipts.
type Filled struct {
	Ledger
	Rows int
}

// SearchRows returns the size of the larger benchmark ledger: NOTIFIER_SEARCH_ROWS, or
// one million notifications by default. The smaller has a tenth as many.
func SearchRows(t *testing.T) int {
	said := os.Getenv("NOTIFIER_SEARCH_ROWS")
	if said == "" {
		return 1_000_000
	}
	n, err := strconv.Atoi(said)
	if err != nil {
		t.Fatalf("NOTIFIER_SEARCH_ROWS: %v", err)
	}
	return n
}

// measuredSearch is a search to measure. found is true if it must have results.
type measuredSearch struct {
	name string
	notifier.Filter
	found bool
}

// MeasureSearches checks that each search takes at most three times as long on ten
// times the data. It logs the time for one page and for all pages.
func MeasureSearches(t *testing.T, small, large Filled) {
	const most = 3.0
	for _, c := range []measuredSearch{
		{"everything", notifier.Filter{}, true},
		{"type", notifier.Filter{Type: "order_shipped"}, true},
		{"type with few matches", notifier.Filter{Type: "digest"}, false},
		{"recipient", notifier.Filter{Recipient: "u_5000"}, true},
		{"recipient with no match", notifier.Filter{Recipient: "nobody"}, false},
		{"address", notifier.Filter{Address: "U_5000@example.com"}, true},
		{"address with no match", notifier.Filter{Address: "nobody@example.com"}, false},
		{"state sent", notifier.Filter{State: notifier.StateSent}, true},
		{"state rejected", notifier.Filter{State: rejected}, true},
		{"state delivered", notifier.Filter{State: delivered}, true},
		{"state unknown", notifier.Filter{State: notifier.StateUnknown}, true},
		{"state dead with no match", notifier.Filter{State: notifier.StateDead}, false},
		{"state pending with no match", notifier.Filter{State: notifier.StatePending}, false},
		{"reason", notifier.Filter{Reason: refusedBy}, true},
		{"reason with no match", notifier.Filter{Reason: notifier.ReasonBadContent}, false},
		{"channel with no match", notifier.Filter{Channel: notifier.ChannelSMS}, false},
		{"since, until", notifier.Filter{Since: time.Now().Add(-6 * time.Hour), Until: time.Now().Add(-5 * time.Hour)}, true},
	} {
		took := c.fastestTimes(t, small, large)
		few, many := took[0], took[1]
		t.Logf("%-20s %8.1f ms of %d, %8.1f ms of %d, all pages %s", c.name, few, small.Rows, many, large.Rows, timeAllPages(t, large, c.Filter))
		if many > most*few {
			t.Errorf("%s: %.1f times as long with ten times the notifications, want at most %.0f", c.name, many/few, most)
		}
	}
}

// fastestTimes returns a search's fastest time in each ledger, in milliseconds. The minimum excludes background load.
func (c *measuredSearch) fastestTimes(t *testing.T, of ...Filled) []float64 {
	least := make([]float64, len(of))
	for round := range 15 {
		for i, l := range of {
			began := time.Now()
			page, err := l.Ledger.(ledger.Searcher).Search(t.Context(), notifier.Search{Tenant: tenant, Filter: c.Filter, Limit: 50})
			if err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
			if took := time.Since(began).Seconds() * 1000; round == 0 || took < least[i] {
				least[i] = took
			}
			if len(page.IDs) == 0 && c.found {
				t.Fatalf("%s: nothing was found among %d", c.name, l.Rows)
			}
		}
	}
	return least
}

// timeAllPages times reading all pages of a search, up to 10,000 results.
func timeAllPages(t *testing.T, l Filled, f notifier.Filter) string {
	began, s, found, pages := time.Now(), notifier.Search{Tenant: tenant, Filter: f, Limit: 500}, 0, 0
	for pages == 0 || !s.Before.IsZero() && found < 10_000 {
		page, err := l.Ledger.(ledger.Searcher).Search(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		s.Before, found, pages = page.Next, found+len(page.IDs), pages+1
	}
	return fmt.Sprintf("%s (%d found on %d)", time.Since(began).Round(time.Millisecond), found, pages)
}

// ProcessorTime returns the CPU time used by this process.
func ProcessorTime(t *testing.T) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
