package service

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/job"
)

// statusTimeout limits one status check, which can consist of several queries.
const statusTimeout = 30 * time.Second

// runStatusChecks checks the status periodically until ctx is done. The engine must have started, because the check needs
// its pauses and the ledger's time.
func (s *Service) runStatusChecks(ctx context.Context) {
	s.ops.RunJobs(ctx, job.Job{
		Name: "status check", Interval: status.Interval, Timeout: statusTimeout, Run: job.SingleBatch(s.health.monitor.Check),
	})
}
