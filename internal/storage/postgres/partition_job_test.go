package postgres

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/storage/job"
)

func TestPartitionJob_RetriesABusyTable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		busy := []bool{true, true, false, true, false}
		want := []time.Duration{0, firstDropRetry, 2 * firstDropRetry, dropInterval - 3*firstDropRetry, firstDropRetry}

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var waits []time.Duration
		last := time.Now()
		drop := func(context.Context, time.Duration) ([]string, bool, error) {
			waits = append(waits, time.Since(last))
			last = time.Now()
			if len(waits) == len(busy) {
				cancel()
			}
			return nil, busy[len(waits)-1], nil
		}
		var log strings.Builder
		report := func(_ job.Job, err error) {
			if err != nil {
				t.Errorf("a busy table was reported as a failure: %v", err)
			}
		}
		job.Run(ctx, report, partitionJob(drop, time.Hour, slog.New(slog.NewTextHandler(&log, nil))))

		if !slices.Equal(waits, want) {
			t.Errorf("got the waits %v, want %v", waits, want)
		}
		if got := strings.Count(log.String(), "old records not dropped"); got != 3 {
			t.Errorf("got %d warnings, want 3:\n%s", got, &log)
		}
	})
}
