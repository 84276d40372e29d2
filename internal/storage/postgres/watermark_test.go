package postgres

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Only a lookback finds an accept that committed late, so one stall must not postpone the next lookback.
func TestWatermarks_BackOffOnlyWhileLookbacksStaySlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lane = 1
		w := newWatermarks()
		looksBack := func() bool {
			_, back := w.leaseStart(notifier.Lane{}, lane, new(floors))
			w.recordLease(lane, position{queued: ledger.Lowest(time.Now().UnixMilli())}, time.Now())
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

func TestNextQueuedMark(t *testing.T) {
	t.Parallel()
	now := time.Now()
	at := func(d time.Duration) notifier.ID { return ledger.Lowest(now.Add(d).UnixMilli()) }
	for name, c := range map[string]struct{ low, head, want notifier.ID }{
		"follows the head":          {low: at(-time.Hour), head: at(-time.Minute), want: at(-time.Minute)},
		"empty lane":                {low: at(-time.Hour), want: at(-lateCommit)},
		"within the tolerance":      {low: at(2 * time.Second), want: at(2 * time.Second)},
		"in the future":             {low: at(3 * time.Second), head: at(time.Hour)},
		"head in the future":        {head: at(time.Hour), want: at(-lateCommit)},
		"lookback finds older rows": {low: at(0), head: at(-time.Hour), want: at(-time.Hour)},
	} {
		if got := nextQueuedMark(c.low, c.head, now); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got.Time(), c.want.Time())
		}
	}
}

func TestNextWaitingMark(t *testing.T) {
	t.Parallel()
	now := time.Now()
	at := func(d time.Duration) waitingKey { return waitingKey{due: now.Add(d)} }
	row := func(d time.Duration) waitingKey { return waitingKey{due: now.Add(d), id: notifier.ID{1}} }
	for name, c := range map[string]struct{ low, head, want waitingKey }{
		"follows the head":          {low: at(-time.Hour), head: row(-2 * time.Second), want: row(-2 * time.Second)},
		"head that just became due": {low: at(-time.Hour), head: row(0), want: at(-lateCommit)},
		"empty lane":                {low: at(-time.Hour), want: at(-lateCommit)},
		"end of a campaign":         {low: row(-2 * time.Second), want: row(-2 * time.Second)},
		"in the future":             {low: at(time.Second), head: row(-time.Hour)},
		"lookback finds older rows": {low: at(-time.Minute), head: row(-time.Hour), want: row(-time.Hour)},
	} {
		if got := nextWaitingMark(c.low, c.head, now); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
