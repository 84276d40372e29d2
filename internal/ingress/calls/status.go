package calls

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
)

// statusTimeout limits the wait for a node's first status check.
const statusTimeout = 5 * time.Second

// Status returns a line for each problem that needs an operator, as the caller may see it. who is nil without a valid API
// key. complete is false if some checks failed, which Health reports in the log.
func (svc *Service) Status(ctx context.Context, who *Caller) (lines []string, complete bool) {
	components, err := svc.Ready(ctx)
	if err != nil {
		return []string{status.NotReady(PublicError(err).Message).Problem}, true
	}
	problems, err := svc.AwaitProblems(ctx)
	detailed := who != nil && who.May(ReadMetrics)
	return status.Lines(append(status.OfComponents(components), problems...), detailed), err == nil
}

// AwaitProblems returns the node's problems, and limits the wait for its first check.
func (svc *Service) AwaitProblems(ctx context.Context) ([]status.Problem, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return svc.Health.Problems(ctx)
}
