package tracing

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"

	"go.opentelemetry.io/otel/trace"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// spanRef holds a trace ID and span ID that are derived from a notification's ID, so that any node can refer to a
// span that it did not create.
type spanRef struct {
	trace trace.TraceID
	span  trace.SpanID
}

// acceptSpanRef returns the IDs of a notification's accept span. They are hashed because samplers use
// the last bytes of a trace ID, and notification IDs are not random enough.
func acceptSpanRef(id notifier.ID) spanRef { return deriveSpanRef(id[:]) }

func attemptSpanRef(h ledger.LeaseID) spanRef {
	b := binary.BigEndian.AppendUint16(h.ID.Notification[:], h.ID.Ordinal)
	return deriveSpanRef(binary.BigEndian.AppendUint64(b, uint64(h.Fence)))
}

func deriveSpanRef(b []byte) (n spanRef) {
	sum := sha256.Sum256(b)
	copy(n.trace[:], sum[:])
	copy(n.span[:], sum[len(n.trace):])
	return n
}

// spanContext returns the context for children of the span and links to it.
func (n spanRef) spanContext() trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: n.trace, SpanID: n.span, TraceFlags: trace.FlagsSampled, Remote: true})
}

func (n spanRef) link() trace.Link { return trace.Link{SpanContext: n.spanContext()} }

type spanRefKey struct{}

// asRoot returns a context in which the next span starts a trace with these IDs.
func (n spanRef) asRoot(ctx context.Context) context.Context {
	return context.WithValue(ctx, spanRefKey{}, n)
}

// generator returns the IDs set by asRoot, and random IDs for other spans.
type generator struct{}

// NewIDs implements sdktrace.IDGenerator.
func (generator) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	if n, ok := ctx.Value(spanRefKey{}).(spanRef); ok {
		return n.trace, n.span
	}
	var id trace.TraceID
	binary.BigEndian.PutUint64(id[:], rand.Uint64())
	binary.BigEndian.PutUint64(id[8:], rand.Uint64()|1) // an ID must not be all zeros
	return id, newSpanID()
}

// NewSpanID implements sdktrace.IDGenerator.
func (generator) NewSpanID(context.Context, trace.TraceID) trace.SpanID { return newSpanID() }

func newSpanID() (id trace.SpanID) {
	binary.BigEndian.PutUint64(id[:], rand.Uint64()|1)
	return id
}
