package postgres

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Only a lookback finds an accept that committed late, so one stall must not postpone the next lookback.
func TestWatermarks_BackOffOnlyWhileLookbacksStaySlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lane = 1
		w := newWatermarks()
		looksBack := func() bool {
			_, back := w.leaseStart(notifier.Lane{}, lane)
			w.advanceTo(lane, ledger.Lowest(time.Now().UnixMilli()))
			return back
		}
		awaitLookback := func() {
			for !looksBack() {
				<-time.After(10 * time.Millisecond)
			}
		}
		awaitLookback()
		for i, c := range []struct{ took, wantInterval time.Duration }{
			{10 * time.Millisecond, time.Second},
			{1500 * time.Millisecond, 1500 * time.Millisecond},
			{10 * time.Millisecond, time.Second},
			{200 * time.Millisecond, time.Second},
			{200 * time.Millisecond, 4 * time.Second},
			{10 * time.Millisecond, time.Second},
		} {
			began := time.Now()
			<-time.After(c.took)
			w.recordLookback(lane, began)
			awaitLookback()
			if got := time.Since(began); got != c.wantInterval {
				t.Errorf("lookback %d took %v: the next began after %v, want %v", i, c.took, got, c.wantInterval)
			}
		}
	})
}
