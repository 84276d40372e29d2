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
	ExpireRecords(ctx context.Context, keep time.Duration) (more bool, err error)
	SummaryRetention(keep time.Duration) []Job
}

// Retention returns the jobs that both ledgers need for the given retention periods. Zero means no limit.
func Retention(l Retainer, content, records time.Duration) (jobs []Job) {
	if content > 0 {
		jobs = append(jobs, retentionJob("content retention", l.ExpireContent, content))
	}
	if records > 0 {
		jobs = append(jobs, retentionJob("record retention", l.ExpireRecords, records))
		jobs = append(jobs, l.SummaryRetention(records)...)
	}
	return jobs
}

func retentionJob(name string, expire func(context.Context, time.Duration) (more bool, err error), keep time.Duration) Job {
	run := func(ctx context.Context) (bool, error) { return expire(ctx, keep) }
	return Job{Name: name, Interval: retentionInterval, Paced: true, Run: run}
}
