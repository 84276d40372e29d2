// Package tracing exports traces to an OpenTelemetry collector.
//
// A request and the first attempts of its deliveries form one trace. Each retry and each receipt
// has its own, because collectors sample whole traces and a notification's lifetime is unbounded.
// Links and the attribute notifier.id connect the traces.
//
// No trace state is stored. IDs derive from the notification ID, so any node can link an attempt
// to its request.
package tracing

import (
	"context"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// flushTime is how long Close waits for a collector.
const flushTime = 5 * time.Second

// Tracer creates spans and exports them in the background. It drops spans instead of blocking if
// the collector is slow or unavailable. A nil Tracer does nothing.
type Tracer struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
	sampler  sdktrace.Sampler
	log      *slog.Logger
}

// Open returns a tracer configured by the standard OTEL_* variables, or nil if they name
// no usable collector. As the OpenTelemetry specification requires, an invalid value is
// logged and ignored. The exporter reads its own settings from the process environment.
func Open(ctx context.Context, getenv func(string) string, version string, log *slog.Logger) *Tracer {
	env := environment{getenv, log}
	if !env.enabled() {
		return nil
	}
	exporter, err := otlptrace.New(ctx, env.newClient())
	if err != nil {
		log.Warn("tracing disabled: invalid OTEL_EXPORTER_OTLP_* settings", "error", err)
		return nil
	}
	// Attributes from the environment, such as OTEL_SERVICE_NAME, take precedence. After
	// an error, the resource still has the valid attributes.
	about, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithHost(),
		resource.WithAttributes(attribute.String("service.name", "notifier"), attribute.String("service.version", version)), resource.WithFromEnv())
	if err != nil {
		log.Warn("invalid entries in OTEL_RESOURCE_ATTRIBUTES ignored: use key=value,key=value", "error", err)
	}
	return newTracer(log, env.newSampler(), sdktrace.WithBatcher(exporter), sdktrace.WithResource(about))
}

func newTracer(log *slog.Logger, sampler sdktrace.Sampler, options ...sdktrace.TracerProviderOption) *Tracer {
	provider := sdktrace.NewTracerProvider(append(options, sdktrace.WithIDGenerator(generator{}), sdktrace.WithSampler(sampler))...)
	return &Tracer{provider, provider.Tracer("github.com/notifier/notifier"), sampler, log}
}

// contextWithParent returns a context whose parent is a root span that another node may have
// started. The sampling decision for a root depends only on its trace ID, so it can be
// recomputed here.
func (t *Tracer) contextWithParent(root spanRef) context.Context {
	ctx := context.Background()
	decision := t.sampler.ShouldSample(sdktrace.SamplingParameters{ParentContext: ctx, TraceID: root.trace}).Decision
	flags := trace.TraceFlags(0).WithSampled(decision == sdktrace.RecordAndSample)
	return trace.ContextWithRemoteSpanContext(ctx, root.spanContext().WithTraceFlags(flags))
}

// Close exports the remaining spans, waiting for at most flushTime. Traces are best-effort, so a failure is only logged.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTime)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("spans dropped at shutdown: the tracing collector is slow or unavailable", "error", err)
	}
}
