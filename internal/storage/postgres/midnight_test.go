package postgres_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// pastMidnight returns the start of a day that has no partitions and is old enough to be dropped.
func pastMidnight() time.Time {
	return time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -200)
}

// A write succeeds wherever midnight falls among its steps, although neither day has partitions.
func TestPartitions_MissingAtMidnight(t *testing.T) {
	t.Parallel()
	var midnight, readsBefore atomic.Int64
	midnight.Store(pastMidnight().Unix())
	l := openTestLedger(t, privateDatabase(t), postgres.WithClock(func() time.Time {
		if readsBefore.Add(-1) >= 0 {
			return time.Unix(midnight.Load()-1, 0)
		}
		return time.Unix(midnight.Load(), 0)
	}))
	skipDays := func(reads int64) {
		midnight.Add(2 * 24 * 60 * 60)
		readsBefore.Store(reads)
	}
	for reads := int64(1); reads <= 3; reads++ {
		skipDays(reads)
		if err := l.Probe(t.Context()); err != nil {
			t.Errorf("with midnight after %d clock reads: %v", reads, err)
		}
		skipDays(reads)
		if _, err := l.Accept(t.Context(), newIntents(fmt.Sprint(reads), 1, notifier.OrderSendFirst)); err != nil {
			t.Errorf("with midnight after %d clock reads: %v", reads, err)
		}
	}
}

// An accept that began before midnight still needs yesterday's partitions, even if they are empty.
func TestDrop_KeepsYesterday(t *testing.T) {
	t.Parallel()
	var days atomic.Int64
	first := pastMidnight()
	l := openTestLedger(t, privateDatabase(t), postgres.WithClock(func() time.Time { return first.AddDate(0, 0, int(days.Load())) }))
	days.Store(1)
	if dropped, _, err := l.TryDrop(t.Context(), 0); err != nil || len(dropped) > 0 {
		t.Fatalf("a day later, Drop returned %v, %v; want nothing dropped", dropped, err)
	}
	days.Store(2)
	if dropped, _, err := l.TryDrop(t.Context(), 0); err != nil || len(dropped) == 0 {
		t.Errorf("two days later, Drop returned %v, %v; want the day dropped", dropped, err)
	}
}
