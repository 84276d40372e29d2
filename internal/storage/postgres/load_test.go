//go:build measure

package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// loadGenerator sends deliveries through a ledger at a fixed rate, with gaps that empty the queue, and records
// lease latency and backlog.
type loadGenerator struct {
	l *postgres.Ledger
	// steady disables the gaps.
	steady bool
	// workers is the number of goroutines that lease, permit and complete.
	workers  int
	accepted atomic.Int64
	done     atomic.Int64
	backlog  atomic.Int64 // the maximum so far
	mu       sync.Mutex
	leases   []time.Duration
}

func (b *loadGenerator) run(ctx context.Context, t *testing.T, rate int) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() {
		tick := time.NewTicker(10 * time.Millisecond)
		defer tick.Stop()
		began := time.Now()
		for n := 0; ; n++ {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			if n%300 > 250 && !b.steady {
				continue // a half-second gap drains the queue
			}
			size := rate / 100
			if b.steady { // catch up after a late tick
				size = min(200, max(1, int(time.Since(began).Seconds()*float64(rate))-int(b.accepted.Load())))
			}
			batch := newIntents(fmt.Sprint(n), size, notifier.OrderClaimFirst)
			if _, err := b.l.Accept(context.Background(), batch); err != nil {
				t.Errorf("accept: %v", err)
			}
			b.backlog.Store(max(b.backlog.Load(), b.accepted.Add(int64(len(batch)))-b.done.Load()))
		}
	})
	for i := range b.workers {
		all.Go(func() { b.runWorker(ctx, t, ledger.Owner(strconv.Itoa(i))) })
	}
}

func (b *loadGenerator) runWorker(ctx context.Context, t *testing.T, owner ledger.Owner) {
	for ctx.Err() == nil {
		began := time.Now()
		got, err := b.l.Lease(context.Background(), busyLane, 100, owner)
		if err != nil {
			t.Errorf("lease: %v", err)
			return
		}
		b.mu.Lock()
		b.leases = append(b.leases, time.Since(began))
		b.mu.Unlock()
		var permits []ledger.Permit
		var ends []ledger.Completion
		for _, l := range got {
			permits = append(permits, ledger.Permit{LeaseID: l.LeaseID(), For: time.Minute})
			ends = append(ends, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateSent, Called: true,
				Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent, ProviderStatus: "200", ProviderID: "p"}})
		}
		for len(permits) > 0 {
			n := min(32, len(permits))
			if _, err := b.l.Permit(context.Background(), owner, permits[:n]); err != nil {
				t.Errorf("permit: %v", err)
			}
			permits = permits[n:]
		}
		if len(ends) == 0 {
			select {
			case <-time.After(2 * time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		if _, err := b.l.Complete(context.Background(), owner, ends); err != nil {
			t.Errorf("complete: %v", err)
		}
		b.done.Add(int64(len(ends)))
	}
}

func quantile(d []time.Duration, q float64) time.Duration {
	if len(d) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(d))
	return s[int(float64(len(s)-1)*q)]
}
