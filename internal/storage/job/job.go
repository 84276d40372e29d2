// Package job runs a node's periodic work. Each job has its own goroutine and deadline, so one that fails or is slow
// does not hold up another. Startup does not wait for jobs, and one that keeps failing is reported in /readyz.
package job

import (
	"cmp"
	"context"
	"sync"
	"time"
)

const (
	defaultTimeout = 10 * time.Second
	// A failed job is retried with backoff from firstRetry to maxRetry, or at its interval if that is sooner.
	firstRetry = 5 * time.Second
	maxRetry   = 5 * time.Minute
	// minRest is the shortest pause between the batches of a paced job, so that small ones rarely delay a send.
	minRest = 20 * time.Millisecond
)

// Job is work that a node repeats for as long as it runs.
type Job struct {
	// Name identifies the job in /readyz and the log.
	Name string
	// Interval is the time between the starts of two runs, once the job has caught up.
	Interval time.Duration
	// Delay postpones the first run.
	Delay time.Duration
	// Timeout limits one run. The default is 10 seconds.
	Timeout time.Duration
	// Critical is true if deliveries wait while the job fails.
	Critical bool
	// Paced makes the job sleep between batches for as long as each took, which leaves the ledger time for sending.
	Paced bool
	// Run does one batch of work, and reports whether more is waiting.
	Run func(context.Context) (more bool, err error)
}

// SingleBatch adapts a function that runs once per interval to [Job.Run].
func SingleBatch(run func(context.Context) error) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) { return false, run(ctx) }
}

// Reporter receives the result of each run. It must be safe for concurrent use.
type Reporter func(Job, error)

// Run runs jobs until ctx is done.
func Run(ctx context.Context, report Reporter, jobs ...Job) {
	var running sync.WaitGroup
	for _, j := range jobs {
		running.Go(func() { j.repeat(ctx, report) })
	}
	running.Wait()
}

// RunOnce runs one batch within the job's timeout.
func (j Job) RunOnce(ctx context.Context) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(j.Timeout, defaultTimeout))
	defer cancel()
	return j.Run(InBackground(ctx))
}

type backgroundKey struct{}

// InBackground marks ledger calls that must leave a connection free for accepting and sending. Every job has the mark.
func InBackground(ctx context.Context) context.Context {
	return context.WithValue(ctx, backgroundKey{}, true)
}

// IsBackground reports whether ctx derives from [InBackground].
func IsBackground(ctx context.Context) bool { return ctx.Value(backgroundKey{}) != nil }

func (j Job) repeat(ctx context.Context, report Reporter) {
	rest := j.Delay
	backoff := firstRetry
	for sleep(ctx, rest) {
		began := time.Now()
		more, err := j.RunOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		report(j, err)
		if err != nil {
			rest = min(backoff, j.Interval)
			backoff = min(2*backoff, maxRetry)
			continue
		}
		backoff = firstRetry
		rest = j.restAfter(time.Since(began), more)
	}
}

// restAfter returns the pause after a successful run.
func (j Job) restAfter(took time.Duration, more bool) time.Duration {
	switch {
	case !more:
		return j.Interval - took
	case j.Paced:
		return max(took, minRest)
	}
	return 0
}

// sleep waits for d, and reports whether ctx is still active. It starts no timer unless d is positive: under synctest,
// goroutines that read expired timers in parallel crash the race detector (go.dev/issue/78156).
func sleep(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
