package delivery

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/batch"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A failed outcome write is retried for the whole of a ledger outage. It is abandoned at its deadline only if other
// outcome writes are succeeding.
func TestOutcomeWriter_OutlastsAnOutage(t *testing.T) {
	t.Parallel()
	for _, others := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			back := time.Now().Add(10 * time.Minute)
			write := func(_ context.Context, in []int) ([]ledger.WriteResult, error) {
				if time.Now().Before(back) {
					return nil, errors.New("no")
				}
				return make([]ledger.WriteResult, len(in)), nil
			}
			b := outcomeWriter[int]{Batcher: batch.New(batch.Config[int, ledger.WriteResult]{MaxSize: 8, Timeout: store.Timeout, Write: write})}
			stop := make(chan struct{})
			var wg sync.WaitGroup
			wg.Go(func() { b.Run(stop) })
			if others {
				time.AfterFunc(30*time.Second, func() { b.written.Add(1) })
			}
			e, start := &Engine{log: slog.New(slog.DiscardHandler), callCtx: t.Context()}, time.Now()
			_, ok := b.write(e, 1, func() time.Time { return start.Add(time.Minute) })
			if took := time.Since(start); ok == others || others && took > 2*time.Minute {
				t.Errorf("other writes succeed = %v: got %v after %v", others, ok, took)
			}
			close(stop)
			wg.Wait()
		})
	}
}
