package request

import "context"

type batchKey struct{}

// WithBatch returns the context for the items of a batch or fan-out.
func WithBatch(ctx context.Context) context.Context { return context.WithValue(ctx, batchKey{}, true) }

// InBatch reports whether ctx derives from WithBatch.
func InBatch(ctx context.Context) bool { return ctx.Value(batchKey{}) != nil }
