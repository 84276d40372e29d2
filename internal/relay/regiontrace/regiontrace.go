// Package regiontrace lets the relay observe which messages of a batch the Go client resends to another region after
// a 421 response. Like net/http/httptrace, it passes a hook in the context, which keeps it out of the client's API.
package regiontrace

import "context"

// Hook receives a message's index in its batch, and the region to which it is resent. Calls for different messages
// may be concurrent.
type Hook func(index int, region string)

type hookKey struct{}

// WithHook returns a context whose batches report their redirects to hook.
func WithHook(ctx context.Context, hook Hook) context.Context {
	return context.WithValue(ctx, hookKey{}, hook)
}

// ReportRedirect calls the hook of ctx, if it has one.
func ReportRedirect(ctx context.Context, index int, region string) {
	if hook, ok := ctx.Value(hookKey{}).(Hook); ok {
		hook(index, region)
	}
}
