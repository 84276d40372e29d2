package tracing

import (
	"context"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/metadata"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// Span attributes. None contains a recipient or content. Provider errors are also omitted, because
// they can name a webhook's host.
const (
	keyID       = attribute.Key("notifier.id")
	keyDelivery = attribute.Key("notifier.delivery")
	keyType     = attribute.Key("notifier.type")
	keyReplayed = attribute.Key("notifier.replayed")
	keyChannel  = attribute.Key("notifier.channel")
	keyAccount  = attribute.Key("notifier.account")
	keyOrder    = attribute.Key("notifier.order")
	keyFence    = attribute.Key("notifier.fence")
	keyOutcome  = attribute.Key("notifier.outcome")
	keyReason   = attribute.Key("notifier.reason")
	keyState    = attribute.Key("notifier.state")
)

// Handler adds the caller's W3C Trace Context to each request's context, for Accept.
func (t *Tracer) Handler(next http.Handler) http.Handler {
	if t == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Traceparent") != "" {
			r = r.WithContext(propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header)))
		}
		next.ServeHTTP(w, r)
	})
}

// Accepter wraps next to trace each request.
func (t *Tracer) Accepter(next calls.Accepter) calls.Accepter {
	if t == nil {
		return next
	}
	return &accepter{next, t}
}

type accepter struct {
	next calls.Accepter
	t    *Tracer
}

// Accept traces a request.
func (a *accepter) Accept(ctx context.Context, req notifier.Request) (notifier.Accepted, error) {
	began := time.Now()
	acc, err := a.next.Accept(ctx, req)
	a.record(ctx, &req, acc, err, began, time.Now())
	return acc, err
}

// AcceptGroup traces each request.
func (a *accepter) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	began := time.Now()
	results, errs := a.next.AcceptGroup(ctx, reqs)
	ended := time.Now()
	for i, req := range reqs {
		a.record(ctx, req, results[i], errs[i], began, ended)
	}
	return results, errs
}

// record creates the spans of a request. If the caller is tracing, its trace gets a span that links to the
// notification's trace.
func (a *accepter) record(ctx context.Context, req *notifier.Request, acc notifier.Accepted, err error, began, ended time.Time) {
	about := []attribute.KeyValue{keyType.String(req.Type)}
	if err == nil {
		about = append(about, keyID.String(acc.ID.String()), keyReplayed.Bool(acc.Replayed))
	}
	span := func(ctx context.Context, name string, links ...trace.Link) trace.SpanContext {
		_, s := a.t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(began),
			trace.WithAttributes(about...), trace.WithLinks(links...))
		if err != nil {
			s.SetStatus(codes.Error, err.Error())
		}
		s.End(trace.WithTimestamp(ended))
		return s.SpanContext()
	}

	made := err == nil && !acc.Replayed
	caller := callerSpan(ctx)
	var answered []trace.Link
	if caller.IsValid() || !made {
		var leadsTo []trace.Link
		if err == nil {
			leadsTo = append(leadsTo, acceptSpanRef(acc.ID).link())
		}
		if request := span(trace.ContextWithRemoteSpanContext(context.Background(), caller), "request", leadsTo...); request.IsSampled() {
			answered = append(answered, trace.Link{SpanContext: request})
		}
	}
	if made {
		span(acceptSpanRef(acc.ID).asRoot(context.Background()), "accept", answered...)
	}
}

// callerSpan returns the span of the HTTP or gRPC client that made the request.
func callerSpan(ctx context.Context) trace.SpanContext {
	if c := trace.SpanContextFromContext(ctx); c.IsValid() {
		return c
	}
	md, ok := metadata.FromIncomingContext(ctx)
	if !ok {
		return trace.SpanContext{}
	}
	carrier := propagation.MapCarrier{}
	for _, name := range (propagation.TraceContext{}).Fields() {
		if v := md.Get(name); len(v) == 1 {
			carrier[name] = v[0]
		}
	}
	return trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), carrier))
}
