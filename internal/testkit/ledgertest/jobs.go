package ledgertest

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/job"
)

// RunJobs runs one batch of each job in turn, whether or not it is due, and stops at the first error. It completes the
// search index, on which the cost of later searches depends.
func RunJobs(ctx context.Context, jobs []job.Job) error {
	for _, j := range jobs {
		more, err := j.Run(ctx)
		for err == nil && more && j.Name == job.Indexing {
			more, err = j.Run(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", j.Name, err)
		}
	}
	return nil
}
