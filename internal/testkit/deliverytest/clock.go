package deliverytest

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// WithClock gives a World a new ledger that reads its time from now.
func WithClock(t *testing.T, now func() time.Time) Option {
	return func(c *delivery.Config, _ map[string]string) {
		l, err := sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "clock.db"), sqlite.WithClock(now))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := l.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		})
		c.Ledger.Database().(*FaultyLedger).Ledger = l
	}
}

// offsetClockLedger gives the ledger its own clock, offset from the local one.
type offsetClockLedger struct {
	enginetest.Shared
	off time.Duration
}

func (l *offsetClockLedger) now() time.Time { return time.Now().Add(l.off) }

func (l *offsetClockLedger) ReadClock(context.Context) (time.Time, error) { return l.now(), nil }

func (l *offsetClockLedger) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	now := l.now()
	lanes, err := l.Lanes(ctx)
	return lanes, now, err
}

// WithClockOffset gives a World a shared ledger whose clock is ahead of the node's by off.
func WithClockOffset(t *testing.T, off time.Duration) Option {
	return func(c *delivery.Config, p map[string]string) {
		l := &offsetClockLedger{enginetest.Shared{Database: c.Ledger.Database()}, off}
		WithClock(t, l.now)(c, p)
		c.Ledger = enginestore.NewHandle(l)
	}
}
