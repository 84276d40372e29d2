package coord

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
)

func TestRecordBestEffort_WarnsOfLateWritesOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := NewClient(claims.NewMemory(), caps.NewMemory(), false, slog.New(slog.NewTextHandler(&log, nil)))
		for range 90 {
			c.recordBestEffort("failed to release claim", notifier.DeliveryID{}, context.DeadlineExceeded)
			time.Sleep(time.Second)
		}
		if got := strings.Count(log.String(), "level=WARN"); got != 2 {
			t.Errorf("got %d warnings in 90 seconds, want 2", got)
		}
	})
}
