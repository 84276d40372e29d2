package ledgertest

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/job"
)

// RunJobs runs one batch of each job in turn, whether or not it is due, and stops at the first error.
func RunJobs(ctx context.Context, jobs []job.Job) error {
	for _, j := range jobs {
		if _, err := j.Run(ctx); err != nil {
			return fmt.Errorf("%s: %w", j.Name, err)
		}
	}
	return nil
}
