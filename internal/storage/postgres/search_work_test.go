package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// The search index names only milliseconds. A search scans each of them once, and looks up only its candidates.
func TestSearch_WorkInLargeBatches(t *testing.T) {
	t.Parallel()
	const batches, size = 4, 1000
	clock := ledgertest.NewClock()
	l := openTestLedger(t, privateDatabase(t), postgres.WithClock(clock.Now))
	for batch := range batches {
		intents := newIntents(fmt.Sprint(batch), size, notifier.OrderSendFirst)
		for i := range intents {
			in := &intents[i]
			switch {
			case i == 1:
				in.Recipient = "rare"
				in.Type = "invoice"
			case i%100 == 0:
				in.Recipient = "frequent"
				in.Deliveries[0].Address.Value = "frequent@example.com"
			}
		}
		if _, err := l.Accept(t.Context(), intents); err != nil {
			t.Fatal(err)
		}
		clock.Add(time.Millisecond)
	}
	clock.Add(2 * time.Hour)
	if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil { // extends the search index
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		filter notifier.Filter
		found  int
		most   postgres.SearchWork
	}{
		"frequent recipient":    {notifier.Filter{Recipient: "frequent"}, 20, postgres.SearchWork{Scans: 100, Rows: 4200}},
		"frequent address":      {notifier.Filter{Address: "frequent@example.com"}, 20, postgres.SearchWork{Scans: 150, Rows: 4200}},
		"recipient and state":   {notifier.Filter{Recipient: "frequent", State: notifier.StateDead}, 0, postgres.SearchWork{Scans: 400, Rows: 4300}},
		"rare recipient":        {notifier.Filter{Recipient: "rare"}, batches, postgres.SearchWork{Scans: 50, Rows: 4100}},
		"rare type":             {notifier.Filter{Type: "invoice"}, batches, postgres.SearchWork{Scans: 50, Rows: 4100}},
		"unknown recipient":     {notifier.Filter{Recipient: "nobody"}, 0, postgres.SearchWork{Scans: 50, Rows: 50}},
		"recipient of the rest": {notifier.Filter{Recipient: "u_42"}, 20, postgres.SearchWork{Scans: 1100, Rows: 5100}},
	} {
		page, got := postgres.MeasureSearch(t, l, notifier.Search{Tenant: "shop", Filter: c.filter, Limit: 20})
		if len(page.IDs) != c.found || got.Scans > c.most.Scans || got.Rows > c.most.Rows {
			t.Errorf("%s: found %d with %+v, want %d with at most %+v", name, len(page.IDs), got, c.found, c.most)
		}
	}
}

// A window covers the two weeks before the newest outcome, however long the ledger has been idle since.
func TestWindowStart_LimitsThePartitions(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	clock := ledgertest.NewClock()
	l := openTestLedger(t, privateDatabase(t), postgres.WithClock(clock.Now))
	acceptAndComplete(t, l, "u_1", notifier.StateRejected)
	want := clock.Now().Add(-2 * week)
	for _, idle := range []time.Duration{time.Minute, 5 * week} {
		clock.Add(idle)
		if got := postgres.NewestWindowStart(t, l).Time(); got.Sub(want).Abs() > time.Second {
			t.Errorf("after %v: the window starts at %v, want %v", idle, got, want)
		}
	}
}
