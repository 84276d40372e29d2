package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// captureOutcomes registers the feeds of the tenants t0, t1 and so on, and finishes n deliveries for them in turn.
func captureOutcomes(t *testing.T, l *postgres.Ledger, prefix string, n, tenants int) (ids []notifier.DeliveryID) {
	t.Helper()
	names := make([]string, tenants)
	for i := range names {
		names[i] = fmt.Sprint("t", i)
	}
	if err := l.RegisterFeeds(t.Context(), names); err != nil {
		t.Fatal(err)
	}
	intents := newIntents(prefix, n, notifier.OrderSendFirst)
	for i := range intents {
		intents[i].Tenant = names[i%tenants]
		intents[i].Lease = ledger.FirstLease{Owner: "me", Count: 1}
		intents[i].ExpiresAt = time.Time{}
	}
	stored, err := l.Accept(t.Context(), intents)
	if err != nil {
		t.Fatal(err)
	}
	var completions []ledger.Completion
	for _, s := range stored {
		ids = append(ids, s.Leased[0].ID)
		completions = append(completions, ledger.Completion{LeaseID: s.Leased[0].LeaseID(), State: notifier.StateSent})
	}
	if _, err := l.Complete(t.Context(), "me", completions); err != nil {
		t.Fatal(err)
	}
	return ids
}

// Publishing and trimming hold the lock that every tenant's events wait for.
func TestEvents_RoundTripsDoNotGrowWithTenants(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	captureEvents(t, url, true)
	l := openTestLedger(t, url+"&pool_max_conns=1")
	roundTrips := postgres.CountRoundTrips(t, l)
	measure := func(prefix string, tenants int) (publishing, trimming int64) {
		for i, id := range captureOutcomes(t, l, prefix, tenants, tenants) {
			s := notifier.Suppression{Tenant: fmt.Sprint("t", i), Address: notifier.Address{Value: prefix}, Cause: notifier.CauseUnsubscribe}
			if _, err := l.Unsubscribe(t.Context(), s, id); err != nil {
				t.Fatal(err)
			}
		}
		roundTrips.Store(0)
		if got, err := l.PublishEvents(t.Context(), 100); err != nil || got != 2*tenants {
			t.Fatalf("published %d events, %v; want %d", got, err, 2*tenants)
		}
		publishing = roundTrips.Load()
		execSQL(t, url, `UPDATE event SET published_at = published_at - interval '8 days'`)
		for i := range tenants {
			wantSentThenUnsubscribed(t, l, fmt.Sprint("t", i))
		}
		roundTrips.Store(0)
		if got, err := l.TrimEvents(t.Context(), 100); err != nil || got != 2*tenants {
			t.Fatalf("trimmed %d events, %v; want %d", got, err, 2*tenants)
		}
		return publishing, roundTrips.Load()
	}
	measure("prepare", 1)
	publishOne, trimOne := measure("one", 1)
	publishMany, trimMany := measure("many", 10)
	const ping = 1 // the pool checks a connection that has been idle
	if publishMany > publishOne+ping || trimMany > trimOne+ping {
		t.Errorf("publishing and trimming took %d and %d round trips for ten tenants, but %d and %d for one", publishMany, trimMany, publishOne, trimOne)
	}
}

func wantSentThenUnsubscribed(t *testing.T, l *postgres.Ledger, tenant string) {
	t.Helper()
	page, err := l.Events(t.Context(), tenant, "", 10)
	if err != nil || len(page.Events) != 2 {
		t.Fatalf("%s: got %+v, %v; want two events", tenant, page, err)
	}
	if page.Events[0].Unsubscribed || !page.Events[1].Unsubscribed {
		t.Errorf("%s: got %+v, want only the second event to be unsubscribed", tenant, page.Events)
	}
	if latest, err := l.Events(t.Context(), tenant, "latest", 1); err != nil || latest.NextCursor != page.NextCursor {
		t.Errorf("%s: got the head %s, %v; want %s", tenant, latest.NextCursor, err, page.NextCursor)
	}
}
