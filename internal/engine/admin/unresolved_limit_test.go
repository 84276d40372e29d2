package admin

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// limitedCounter reaches its limit at an unknown outcome of the given time.
type limitedCounter struct {
	store.Database
	oldest time.Time
}

func (c limitedCounter) Unresolved(context.Context, string) ([]ledger.UnresolvedGroup, error) {
	return []ledger.UnresolvedGroup{{State: notifier.StateUnknown, Count: 1, Oldest: c.oldest, More: true}}, nil
}

func TestSearchUnresolved_ReportsTheLimitOfTheLedgersCount(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s := newService(f)
	oldest := time.Date(2026, 12, 5, 0, 0, 0, 0, time.UTC)
	f.Ledger.Database = limitedCounter{f.Ledger.Database, oldest}
	got, err := s.SearchUnresolved(t.Context(), tenant)
	if err != nil || !got.StoppedAt.Equal(oldest) {
		t.Errorf("got %+v, %v, want a search that stopped at %v", got, err, oldest)
	}
}
