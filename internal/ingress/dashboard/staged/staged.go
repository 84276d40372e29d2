// Package staged marks the requests to a server that the demo started, so that its dashboard can report that the
// failures are staged. The mark is a context value because the dashboard's configuration is public.
package staged

import "context"

// Demo describes the demo that started a server.
type Demo struct {
	// LabURL is empty if the demo serves no lab.
	LabURL string
}

type contextKey struct{}

// NewContext returns a context that carries d.
func NewContext(ctx context.Context, d *Demo) context.Context {
	return context.WithValue(ctx, contextKey{}, d)
}

// FromContext returns the demo that ctx carries, or nil.
func FromContext(ctx context.Context) *Demo {
	d, _ := ctx.Value(contextKey{}).(*Demo)
	return d
}
