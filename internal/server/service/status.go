package service

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/job"
)

// statusTimeout limits one status check, which can consist of several queries.
const statusTimeout = 30 * time.Second

// runStatusChecks checks the status periodically until ctx is done. It starts once started is closed, because the check needs
// the engine's pauses and the ledger's time.
func (s *Service) runStatusChecks(ctx context.Context, started <-chan struct{}) {
	select {
	case <-started:
	case <-ctx.Done():
		return
	}
	s.ops.RunJobs(ctx, job.Job{
		Name: "status check", Interval: status.Interval, Timeout: statusTimeout, Run: job.SingleBatch(s.health.monitor.Check),
	})
}
