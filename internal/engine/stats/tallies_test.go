package stats

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

type fakeTallier struct {
	store.Database
	available bool
	sum       int64
}

func (s *fakeTallier) AddTallies(_ context.Context, _ ledger.Owner, _ int64, add []ledger.TenantTally) error {
	if !s.available {
		return errors.New("not now")
	}
	for i := range add {
		s.sum += add[i].Count
	}
	return nil
}

// Counts are buffered during a ledger outage, up to maxTallies counters.
func TestTallies_BufferIsLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // the fake clock keeps all counts in one minute
		l := new(fakeTallier)
		counts := newTallies(store.New(l), "me", slog.New(slog.DiscardHandler))
		for i := range maxTallies + 10 {
			counts.add(tallyKey{tenant: strconv.Itoa(i)})
		}
		for range 3 { // existing counters can still be incremented
			counts.add(tallyKey{tenant: "0"})
		}
		if n := len(counts.counts); n != maxTallies || counts.dropped != 10 {
			t.Errorf("got %d counters, and %d left out; want %d and 10", n, counts.dropped, maxTallies)
		}
		counts.flush(t.Context(), time.Minute)
		l.available = true
		counts.flush(t.Context(), time.Minute)
		if want := int64(maxTallies + 3); l.sum != want || len(counts.counts) != 0 {
			t.Errorf("got %d written and %d counters left, want all %d", l.sum, len(counts.counts), want)
		}
	})
}

// busyTallier calls during in each write.
type busyTallier struct {
	fakeTallier
	during func()
}

func (b *busyTallier) AddTallies(ctx context.Context, _ ledger.Owner, _ int64, _ []ledger.TenantTally) error {
	b.during()
	return ctx.Err()
}

func TestTallies_FlushEndsUnderSustainedTraffic(t *testing.T) {
	t.Parallel()
	l := new(busyTallier)
	counts := newTallies(store.New(l), "me", slog.New(slog.DiscardHandler))
	writes := 0
	l.during = func() {
		writes++
		counts.add(tallyKey{tenant: "shop"})
	}
	counts.add(tallyKey{tenant: "shop"})
	if err := counts.flush(t.Context(), time.Minute); err != nil || writes != 1 {
		t.Errorf("got %d writes and %v, want one write", writes, err)
	}
}
