package postgres_test

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

func TestAccept_ResolvesCopiesOfAKeyTogether(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t)+"&pool_max_conns=1")
	roundTrips := postgres.CountRoundTrips(t, l)
	accept := func(in ledger.Intent, pairs int) int64 {
		lookup := in
		lookup.ReplayOnly = true
		lookup.Deliveries = nil
		before := roundTrips.Load()
		stored, err := l.Accept(t.Context(), slices.Repeat([]ledger.Intent{lookup, in}, pairs))
		if err != nil {
			t.Fatal(err)
		}
		used := roundTrips.Load() - before
		for i, s := range stored {
			if s.Replayed != (i > 1) || s.Replayed && s.ID != stored[1].ID {
				t.Errorf("copy %d: got %+v, want a miss, an insert and then replays", i, s)
			}
		}
		n, err := l.Notification(t.Context(), in.Tenant, stored[1].ID)
		if err != nil || n.Repeats != len(stored)-2 {
			t.Errorf("got %+v, %v; want %d replays", n, err, len(stored)-2)
		}
		return used
	}
	intents := newIntents("copies", 2, notifier.OrderSendFirst)
	few := accept(intents[0], 2)
	if many := accept(intents[1], 64); many > few {
		t.Errorf("got %d round trips for 128 copies, and %d for 4", many, few)
	}
}
