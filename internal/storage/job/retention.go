package job

import (
	"context"
	"time"
)

// retentionInterval is how often a retention job that has caught up looks for more work.
const retentionInterval = time.Minute

// Retainer is a ledger that removes old data.
type Retainer interface {
	ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error)
	RecordRetention(keep time.Duration) []Job
}

// Retention returns the jobs that both ledgers need for the given retention periods. Zero means no limit.
func Retention(l Retainer, content, records time.Duration) (jobs []Job) {
	if content > 0 {
		run := func(ctx context.Context) (bool, error) { return l.ExpireContent(ctx, content) }
		jobs = append(jobs, Job{Name: "content retention", Interval: retentionInterval, Paced: true, Run: run})
	}
	if records > 0 {
		jobs = append(jobs, l.RecordRetention(records)...)
	}
	return jobs
}
