package enginetest

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Shared makes a single-process ledger a [store.Shared] that has the local clock, loses no commits and sees no other
// node. A fake that overrides a method of store.Shared must embed it, because the engine calls none of those methods
// unless the ledger has them all.
type Shared struct{ store.Database }

var _ store.Shared = Shared{}

// TimedLanes returns the lanes and the local time.
func (s Shared) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	lanes, err := s.Lanes(ctx)
	return lanes, time.Now(), err
}

// ReadClock returns the local time.
func (Shared) ReadClock(context.Context) (time.Time, error) { return time.Now(), nil }

// Mark recognizes every mark.
func (Shared) Mark(_ context.Context, was string) (string, bool, error) { return was, true, nil }

// MarkState reports a ledger in normal service.
func (Shared) MarkState(context.Context, string) (ledger.MarkState, error) {
	return ledger.MarkState{}, nil
}

// MarksSince reports that every mark is current.
func (Shared) MarksSince(context.Context, string) (int64, error) { return 0, nil }

// MarkPrecedes reports that no mark is older than another.
func (Shared) MarkPrecedes(string, string) bool { return false }

// NewestAcceptedAt reports an empty ledger.
func (Shared) NewestAcceptedAt(context.Context) (time.Time, error) { return time.Time{}, nil }

// Used reports an empty ledger.
func (Shared) Used(context.Context) (bool, error) { return false, nil }

// Changes reports no restart or failover.
func (Shared) Changes() int64 { return 0 }

// Trust does nothing.
func (Shared) Trust(int64) {}

// MissingGrants reports no missing privilege.
func (Shared) MissingGrants(context.Context) ([]string, error) { return nil, nil }

// SpentWithoutLeases includes the leased deliveries, like Spent.
func (s Shared) SpentWithoutLeases(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error {
	return s.Spent(ctx, since, yield)
}

// SentByOthers reports no sends.
func (Shared) SentByOthers(context.Context, ledger.Owner, []string, time.Time, bool) (sent, withRedis map[string]time.Time, err error) {
	return nil, nil, nil
}
