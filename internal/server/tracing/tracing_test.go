package tracing

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

func newMemoryTracer() (*Tracer, *tracetest.InMemoryExporter) {
	kept := tracetest.NewInMemoryExporter()
	return newTracer(slog.Default(), sdktrace.AlwaysSample(), sdktrace.WithSyncer(kept)), kept
}

// A retry or receipt can occur days later on another node. Each starts a trace that links to the
// accept span.
func TestCalled_LaterAttempt(t *testing.T) {
	t.Parallel()
	tracer, kept := newMemoryTracer()
	id := notifier.NewID(time.Now(), 1, [8]byte{1})
	l := &ledger.Leased{Delivery: notifier.Delivery{ID: notifier.DeliveryID{Notification: id}}, Fence: 2, Tries: 1}
	tracer.Called(l, ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent}, time.Now(), time.Now())
	tracer.Received(&notifier.Receipt{Delivery: l.ID}, time.Now(), time.Now())

	var names []string
	traces := map[string]bool{acceptSpanRef(id).trace.String(): true}
	for _, s := range kept.GetSpans() {
		names = append(names, s.Name)
		if s.Parent.IsValid() {
			continue
		}
		if traces[s.SpanContext.TraceID().String()] {
			t.Errorf("%s is in a trace that is there already", s.Name)
		}
		traces[s.SpanContext.TraceID().String()] = true
		if len(s.Links) != 1 || s.Links[0].SpanContext.SpanID() != acceptSpanRef(id).span {
			t.Errorf("%s links to %v, want the acceptance", s.Name, s.Links)
		}
	}
	if diff := cmp.Diff([]string{"call ", "attempt", "receipt"}, names); diff != "" {
		t.Errorf("spans (-want +got):\n%s", diff)
	}
}

type accepterFunc func(notifier.Request) (notifier.Accepted, error)

func (a accepterFunc) Accept(_ context.Context, r notifier.Request) (notifier.Accepted, error) {
	return a(r)
}

func (a accepterFunc) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, a.Accept)
}

// Only a new notification gets an accept span.
func TestAccepter_ReplaysAndErrors(t *testing.T) {
	t.Parallel()
	id := notifier.NewID(time.Now(), 1, [8]byte{1})
	for name, c := range map[string]struct {
		acc  notifier.Accepted
		err  error
		want string
	}{
		"new":     {notifier.Accepted{ID: id}, nil, "accept"},
		"repeat":  {notifier.Accepted{ID: id, Replayed: true}, nil, "request"},
		"refusal": {notifier.Accepted{}, errors.New("no"), "request"},
	} {
		tracer, kept := newMemoryTracer()
		_, _ = tracer.Accepter(accepterFunc(func(notifier.Request) (notifier.Accepted, error) { return c.acc, c.err })).Accept(t.Context(), notifier.Request{Type: "t"})
		var names []string
		for _, s := range kept.GetSpans() {
			names = append(names, s.Name)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: got the spans %q, want %q", name, got, c.want)
		}
	}
}

func TestOpen_Environment(t *testing.T) {
	for _, c := range []struct {
		name, value string
		on          bool
		warning     string
	}{
		{"OTEL_EXPORTER_OTLP_ENDPOINT", "", false, ""},
		{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:65536", false, "between 1 and 65535"},
		{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://127.0.0.1:0", false, "between 1 and 65535"},
		{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:port", false, "must be a URL"},
		{"OTEL_EXPORTER_OTLP_CLIENT_KEY", "-----BEGIN PRIVATE KEY-----", false, "must be a path"},
		{"OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE", "-----BEGIN PRIVATE KEY-----", false, "must be a path"},
		{"OTEL_EXPORTER_OTLP_CLIENT_KEY", "client.key", true, ""},
		{"OTEL_SDK_DISABLED", "TRUE", false, ""},
		{"OTEL_SDK_DISABLED", "yes", true, "true, false"},
		{"OTEL_TRACES_EXPORTER", "None", false, ""},
		{"OTEL_TRACES_EXPORTER", "zipkin", true, "otlp, none"},
		{"OTEL_EXPORTER_OTLP_PROTOCOL", "GRPC", true, ""},
		{"OTEL_EXPORTER_OTLP_PROTOCOL", "http/json", true, "http/protobuf, grpc"},
		{"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "udp", true, "http/protobuf, grpc"},
		{"OTEL_TRACES_SAMPLER", "xray", true, "parentbased_traceidratio"},
		{"OTEL_TRACES_SAMPLER_ARG", "5", true, "between 0 and 1"},
		{"OTEL_TRACES_SAMPLER_ARG", "NaN", true, "between 0 and 1"},
		{"OTEL_RESOURCE_ATTRIBUTES", "team", true, "key=value"},
	} {
		t.Run(c.name+"="+c.value, func(t *testing.T) {
			collector := httptest.NewServer(http.NotFoundHandler())
			defer collector.Close()
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
			t.Setenv("OTEL_TRACES_SAMPLER", "traceidratio")
			t.Setenv(c.name, c.value)
			var log strings.Builder
			tracer := Open(t.Context(), os.Getenv, "", slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})))
			defer tracer.Close()
			if on := tracer != nil; on != c.on {
				t.Errorf("tracing enabled: got %t, want %t", on, c.on)
			}
			if got := log.String(); strings.Contains(got, c.name) != (c.warning != "") || !strings.Contains(got, c.warning) {
				t.Errorf("got the log %q, want the warning %q", got, c.warning)
			}
		})
	}
}

// hangingExporter is a collector that never responds.
type hangingExporter struct{ tracetest.NoopExporter }

func (*hangingExporter) ExportSpans(ctx context.Context, _ []sdktrace.ReadOnlySpan) error {
	<-ctx.Done()
	return nil
}

func TestClose_HangingCollector(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		tracer := newTracer(slog.New(slog.NewTextHandler(&log, nil)), sdktrace.AlwaysSample(), sdktrace.WithBatcher(new(hangingExporter)))
		tracer.Called(&ledger.Leased{}, ledger.Attempt{}, time.Now(), time.Now())
		tracer.Close()
		if !strings.Contains(log.String(), "spans dropped at shutdown") {
			t.Errorf("got the log %q, want a warning", &log)
		}
		<-time.After(time.Minute) // the abandoned export times out
	})
}

func samplerFor(name, arg string) sdktrace.Sampler {
	env := map[string]string{"OTEL_TRACES_SAMPLER": name, "OTEL_TRACES_SAMPLER_ARG": arg}
	return environment{func(key string) string { return env[key] }, slog.New(slog.DiscardHandler)}.newSampler()
}

// Each case traces a request, its replay and the first attempt. The notification's trace
// is either complete or absent.
func TestSampler_Parent(t *testing.T) {
	t.Parallel()
	const all, requests, notification = "request accept request call attempt", "request request", "accept call attempt"
	for _, c := range []struct{ sampler, arg, sampled, unsampled string }{
		{"", "", all, notification},
		{"unknown", "", all, notification},
		{"always_on", "", all, all},
		{"always_off", "", "", ""},
		{"traceidratio", "0", "", ""},
		{"traceidratio", "-1", all, all},
		{"parentbased_always_on", "", all, notification},
		{"parentbased_always_off", "", requests, ""},
		{"parentbased_traceidratio", "0", requests, ""},
		{"parentbased_traceidratio", "1", all, notification},
	} {
		for flags, want := range map[trace.TraceFlags]string{trace.FlagsSampled: c.sampled, 0: c.unsampled} {
			kept := tracetest.NewInMemoryExporter()
			tracer := newTracer(slog.Default(), samplerFor(c.sampler, c.arg), sdktrace.WithSyncer(kept))
			ctx := trace.ContextWithRemoteSpanContext(t.Context(), deriveSpanRef(nil).spanContext().WithTraceFlags(flags))
			for _, replayed := range []bool{false, true} {
				next := accepterFunc(func(notifier.Request) (notifier.Accepted, error) { return notifier.Accepted{Replayed: replayed}, nil })
				_, _ = tracer.Accepter(next).Accept(ctx, notifier.Request{})
			}
			tracer.Called(&ledger.Leased{}, ledger.Attempt{}, time.Now(), time.Now())
			var names []string
			for _, s := range kept.GetSpans() {
				names = append(names, strings.TrimSpace(s.Name))
			}
			if got := strings.Join(names, " "); got != want {
				t.Errorf("%s(%s), parent flags %s: got the spans %q, want %q", c.sampler, c.arg, flags, got, want)
			}
		}
	}
}

// Samplers use the last bytes of a trace ID, which must be uniform even for similar notification
// IDs.
func TestAcceptance_SampledEvenly(t *testing.T) {
	t.Parallel()
	s := samplerFor("traceidratio", "0.5")
	sampled := 0
	for i := range 1000 {
		id := notifier.NewID(time.UnixMilli(int64(i)), uint16(i), [8]byte{byte(i), byte(i >> 8)})
		if s.ShouldSample(sdktrace.SamplingParameters{TraceID: acceptSpanRef(id).trace}).Decision == sdktrace.RecordAndSample {
			sampled++
		}
	}
	if sampled < 400 || sampled > 600 {
		t.Errorf("got %d of 1000 sampled, want about half", sampled)
	}
}
