package service_test

import (
	"encoding/hex"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/server/tracing"
)

// fakeCollector is an OpenTelemetry collector that keeps spans by name.
type fakeCollector struct {
	mu  sync.Mutex
	all map[string]*tracepb.Span
}

func (s *fakeCollector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b, err := io.ReadAll(r.Body)
	var sent collector.ExportTraceServiceRequest
	if err != nil || proto.Unmarshal(b, &sent) != nil {
		http.Error(w, "no traces", http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, from := range sent.ResourceSpans {
		for _, scope := range from.ScopeSpans {
			for _, span := range scope.Spans {
				s.all[span.Name] = span
			}
		}
	}
	w.Header().Set("Content-Type", "application/x-protobuf")
}

// The collector receives linked spans for the request, its acceptance and its delivery.
func TestService_Traces(t *testing.T) {
	got := &fakeCollector{all: map[string]*tracepb.Span{}}
	server := httptest.NewServer(got)
	defer server.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.URL)
	tracer := tracing.Open(t.Context(), os.Getenv, "v0.0.0", slog.New(slog.DiscardHandler))
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	s, err := service.Open(t.Context(), newProject(t, "127.0.0.1:0"), service.Options{Log: slog.New(slog.DiscardHandler), Tracer: tracer})
	if err != nil {
		t.Fatal(err)
	}
	stop := runService(t, s)
	const caller, callerSpan = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	sendWebhook(t, s.URL(), receiver.URL, "Traceparent", "00-"+caller+"-"+callerSpan+"-01")
	stop()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	tracer.Close()

	request, accept, attempt, call := got.all["request"], got.all["accept"], got.all["attempt"], got.all["call webhook"]
	if request == nil || accept == nil || attempt == nil || call == nil {
		t.Fatalf("got the spans %v, want request, accept, attempt and call webhook", got.all)
	}
	type place struct{ Trace, Parent, LinksTo string }
	at := func(s *tracepb.Span) place {
		p := place{Trace: hex.EncodeToString(s.TraceId), Parent: hex.EncodeToString(s.ParentSpanId)}
		for _, l := range s.Links {
			p.LinksTo += hex.EncodeToString(l.SpanId)
		}
		return p
	}
	id := func(s *tracepb.Span) string { return hex.EncodeToString(s.SpanId) }
	trace := hex.EncodeToString(accept.TraceId)
	want := []place{{caller, callerSpan, id(accept)}, {trace, "", id(request)}, {trace, id(accept), ""}, {trace, id(attempt), ""}}
	if diff := cmp.Diff(want, []place{at(request), at(accept), at(attempt), at(call)}); diff != "" {
		t.Errorf("request, accept, attempt, call (-want +got):\n%s", diff)
	}
	for _, s := range got.all {
		if text := s.String(); strings.Contains(text, "u_1") || strings.Contains(text, receiver.URL) || strings.Contains(text, "hello") {
			t.Errorf("%s says whom the message is for, or what it says: %s", s.Name, text)
		}
	}
}
