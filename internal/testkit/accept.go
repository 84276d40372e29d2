package testkit

import (
	"context"

	"github.com/notifier/notifier"
)

// AcceptEach implements AcceptGroup for a fake, by calling its Accept for one request after another.
func AcceptEach(ctx context.Context, reqs []*notifier.Request,
	accept func(context.Context, notifier.Request) (notifier.Accepted, error)) ([]notifier.Accepted, []error) {
	results, errs := make([]notifier.Accepted, len(reqs)), make([]error, len(reqs))
	for i, req := range reqs {
		results[i], errs[i] = accept(ctx, *req)
	}
	return results, errs
}
