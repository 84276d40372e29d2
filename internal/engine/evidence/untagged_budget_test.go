package evidence

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// slowSearchLedger calls wait before each search.
type slowSearchLedger struct {
	*sqlite.Ledger
	wait func()
}

func (l slowSearchLedger) Search(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	l.wait()
	return l.Ledger.Search(ctx, s)
}

// postWithSlowSearches posts one callback, which must be acknowledged, and returns the node's log.
func postWithSlowSearches(t *testing.T, f *enginetest.Fixture, wait func(), receipts []notifier.Receipt) string {
	t.Helper()
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	l := store.New(slowSearchLedger{f.Ledger.Database.(*sqlite.Ledger), wait})
	suppressions, err := suppression.New(l, f.Accounts, names.New(l, f.Rules, f.Log), nil, log)
	enginetest.Must(t, err)
	p := queuedCallbacks{next: make(chan []notifier.Receipt, 1)}
	p.next <- receipts
	node := NewReceipts(l, providerMap{account.KeyOf(f.Lane): p}.get, suppressions, stats.New(l, enginetest.Owner, true, log), nil, log)
	enginetest.Must(t, node.Receive(t.Context(), "sms.main", "", nil, nil))
	return text.String()
}

func untaggedComplaint(providerID string) notifier.Receipt {
	return notifier.Receipt{Address: enginetest.Address, ProviderID: providerID, State: notifier.StateDelivered, Complaint: true}
}

func TestReceive_StoresComplaintsAfterAStall(t *testing.T) {
	t.Parallel()
	for _, stall := range []time.Duration{4 * time.Second, 9 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			var sent, complaints []notifier.Receipt
			for i := range 3 {
				providerID := "m" + strconv.Itoa(i)
				sent = append(sent, notifier.Receipt{Delivery: f.Unknown(providerID).ID, State: notifier.StateSent, ProviderID: providerID})
				complaints = append(complaints, untaggedComplaint(providerID))
			}
			end := time.Now().Add(stall)
			log := postWithSlowSearches(t, f, func() { time.Sleep(time.Until(end)) }, slices.Concat(sent, complaints))
			for _, r := range sent {
				if got := f.State(r.Delivery).State; got != notifier.StateDelivered {
					t.Errorf("a stall of %s: the complaint about %s is not stored:\n%s", stall, r.ProviderID, log)
				}
			}
		})
	}
}

// Another application's events match nothing, and must not make the provider time out.
func TestReceive_LimitsTheSearchTime(t *testing.T) {
	t.Parallel()
	bounce := notifier.Receipt{Address: enginetest.Address, ProviderID: "other", State: notifier.StateRejected}
	for _, tc := range []struct {
		name  string
		event notifier.Receipt
		want  time.Duration
	}{
		{"bounces", bounce, 3 * time.Second},
		{"complaints", untaggedComplaint("other"), 8 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			f.Unknown("k")
			began := time.Now()
			log := postWithSlowSearches(t, f, func() { time.Sleep(200 * time.Millisecond) }, slices.Repeat([]notifier.Receipt{tc.event}, 100))
			if got := time.Since(began).Truncate(time.Second); got != tc.want {
				t.Errorf("%s: searched for %s, want %s", tc.name, got, tc.want)
			}
			named := strings.Contains(log, `WARN msg="complaint without a delivery ID skipped" account=main provider_id=other`)
			if named != tc.event.Complaint || strings.Contains(log, enginetest.Address) {
				t.Errorf("%s: want only skipped complaints named, and no address:\n%s", tc.name, log)
			}
		})
	}
}

func TestReceive_LimitsTheLogOfSkippedComplaints(t *testing.T) {
	t.Parallel()
	for skipped, want := range map[int]int{100: 100, 5000: 100} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			f.Unknown("k")
			// Each of the first two complaints uses up one budget.
			complaints := slices.Repeat([]notifier.Receipt{untaggedComplaint("other")}, 2+skipped)
			log := postWithSlowSearches(t, f, func() { time.Sleep(2600 * time.Millisecond) }, complaints)
			if got := strings.Count(log, "complaint without a delivery ID skipped"); got != want {
				t.Errorf("%d skipped complaints: got %d log records, want %d", skipped, got, want)
			}
			if total := "complaints=" + strconv.Itoa(skipped) + "\n"; !strings.Contains(log, total) {
				t.Errorf("the log lacks %q", total)
			}
		})
	}
}
