package rpc_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/notifier/notifier/internal/ingress/api"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/rpc"
)

// harness serves one backend over both HTTP and gRPC.
type harness struct {
	http http.Handler
	conn *grpc.ClientConn
	reg  *prometheus.Registry
	// ids maps each ID prefix, such as "ntf", to the last such ID in a response.
	ids map[string]string
	// exact turns off the masking of IDs, times and worker names.
	exact bool
	// seenFields holds the fields that were set in any gRPC message.
	seenFields map[protoreflect.FullName]bool
}

func newAPIKey(name, tenant string, scopes []calls.Scope, types ...string) calls.Key {
	sum := sha256.Sum256([]byte("nk_" + name))
	return calls.Key{Name: name, Tenant: tenant, Scopes: scopes, Types: types, SHA256: hex.EncodeToString(sum[:])}
}

func tenantOnly(k calls.Key) calls.Key {
	k.TenantOnly = true
	return k
}

var keys = []calls.Key{
	newAPIKey("all", "shop", []calls.Scope{calls.ScopeEvents, calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
	newAPIKey("notes", "shop", []calls.Scope{calls.ScopeSend}, "note"),
	newAPIKey("operate", "shop", []calls.Scope{calls.ScopeOperate}),
	newAPIKey("metrics", "shop", []calls.Scope{calls.ScopeMetrics}),
	newAPIKey("reader", "bank", []calls.Scope{calls.ScopeRead}),
	newAPIKey("mail-reader", "shop", []calls.Scope{calls.ScopeRead}, "mail"),
	tenantOnly(newAPIKey("confined", "bank", []calls.Scope{calls.ScopeOperate})),
	newAPIKey("nothing", "shop", nil),
	newAPIKey("moved", "moved", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
	newAPIKey("other", "bank", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
}

// regions puts the server in eu, and the home of the tenant "moved" in us.
var regions = calls.Regions{Local: "eu", URLs: map[string]string{"us": "https://us.example.com"}, Homes: map[string]string{"moved": "us"}}

func newEngineHarness(t *testing.T) *harness {
	t.Helper()
	return newHarness(t, scriptedEngine{newEngine(t)})
}

// backend combines the interfaces that both APIs depend on.
type backend interface {
	calls.Accepter
	calls.Backend
	calls.Health
	calls.Feed
}

func newConfig(in backend, reg prometheus.Registerer) calls.Config {
	return calls.Config{Accepter: in, Backend: in, Health: in, Feed: in, Fanouts: fanoutsOf(in), Regions: regions,
		Ring: calls.NewKeyring(keys), Limits: calls.NewLimits(), Registerer: reg, Log: slog.New(slog.DiscardHandler)}
}

func newHarness(t *testing.T, in backend) *harness {
	t.Helper()
	w := &harness{reg: prometheus.NewRegistry(), ids: map[string]string{}, seenFields: map[protoreflect.FullName]bool{}}
	cfg := newConfig(in, w.reg)
	w.http = api.NewHandler(api.Config{Config: cfg})
	w.conn = serveAndDial(t, rpc.New(rpc.Config{Service: calls.NewService(cfg)}))
	return w
}

// serveAndDial serves until the test ends, and returns a client connection.
func serveAndDial(t *testing.T, s *rpc.Server) *grpc.ClientConn {
	t.Helper()
	l := bufconn.Listen(1 << 20)
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(l) }()
	conn, err := grpc.NewClient("passthrough:localhost", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(conn.Close(), s.Shutdown(context.Background()), <-ended); err != nil {
			t.Errorf("end: %v", err)
		}
	})
	return conn
}

// response is a response from either API: its gRPC code, and its non-zero fields by path.
type response struct {
	status string
	fields map[string]string
}

// parseResponse flattens a JSON response and records its IDs.
func (w *harness) parseResponse(t *testing.T, status string, document []byte, more map[string]string) response {
	t.Helper()
	for _, id := range idOf.FindAllString(string(document), -1) {
		w.ids[id[:3]] = id
	}
	var all any
	d := json.NewDecoder(strings.NewReader(string(document)))
	d.UseNumber()
	if err := d.Decode(&all); err != nil {
		t.Fatalf("read %q: %v", document, err)
	}
	a := response{status, map[string]string{}}
	w.flattenFields(a.fields, "", all)
	maps.Copy(a.fields, more)
	return a
}

var (
	idOf = regexp.MustCompile(`\b(ntf|dlv|pau|sup)_[0-9a-v]{10,}`)
	// wrapped matches the wrapper fields that only one API has.
	wrapped = regexp.MustCompile(`^(notification|notifications\[0\]|pause|suppression|delivery)\.`)
	// echo matches the fields that only the HTTP body has.
	echo = regexp.MustCompile(`^(dry_run|title|status)$`)
)

// flattenFields stores the non-zero fields of v by path. It masks values that differ between
// engines.
func (w *harness) flattenFields(into map[string]string, at string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, below := range v {
			w.flattenFields(into, strings.TrimPrefix(at+"."+name, "."), below)
		}
		return
	case []any:
		if at == "differs" { // gRPC error details are strings
			into[at] = strings.Trim(fmt.Sprint(v), "[]")
			return
		}
		for i := range v {
			w.flattenFields(into, at+"["+strconv.Itoa(i)+"]", v[i])
		}
		return
	}
	text := fmt.Sprint(v)
	at = wrapped.ReplaceAllString(at, "")
	if v == nil || text == "" || text == "0" || text == "false" || echo.MatchString(at) {
		return
	}
	if moment, err := time.Parse(time.RFC3339Nano, text); err == nil {
		text = moment.UTC().Format(time.RFC3339Nano)
		if !w.exact {
			text = "a time"
		}
	}
	if !w.exact {
		text = idOf.ReplaceAllString(text, "${1}_…")
		if strings.HasSuffix(at, ".worker") {
			text = "a process"
		}
	}
	into[at] = text
}

func (w *harness) expandPlaceholders(text string) string {
	for prefix, id := range w.ids {
		text = strings.ReplaceAll(text, "{"+prefix+"}", id)
	}
	return text
}

var waits = regexp.MustCompile(`, "wait": "(\d+)s"`)

func (w *harness) callHTTP(t *testing.T, s step) response {
	t.Helper()
	method, path, _ := strings.Cut(w.expandPlaceholders(s.http), " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(waits.ReplaceAllString(w.expandPlaceholders(s.body), "")))
	r.Header.Set("Content-Type", "application/json")
	if wait := waits.FindStringSubmatch(s.body); wait != nil {
		r.Header.Set("Prefer", "wait="+wait[1])
	}
	if s.as != "" {
		r.Header.Set("Authorization", "Bearer nk_"+s.as)
	}
	got := httptest.NewRecorder()
	w.http.ServeHTTP(got, r)
	more := map[string]string{}
	if got.Header().Get("Idempotent-Replayed") != "" {
		more["replayed"] = "true"
	}
	if got.Header().Get("Preference-Applied") != "" {
		more["waited"] = "true"
	}
	return w.parseResponse(t, grpcCodes[got.Code].String(), got.Body.Bytes(), more)
}

func (s step) serviceName() string {
	if s.rpc == "ListEvents" {
		return "notifier.v1.EventService"
	}
	if strings.Contains(s.rpc, "Fanout") {
		return "notifier.v1.FanoutService"
	}
	if s.rpc == "Resend" {
		return "notifier.v1.ResendService"
	}
	if s.rpc == "GetUsage" {
		return "notifier.v1.UsageService"
	}
	if s.rpc == "Forget" {
		return "notifier.v1.PrivacyService"
	}
	if s.rpc == "ListCaps" {
		return "notifier.v1.CapService"
	}
	return "notifier.v1.NotifierService"
}

// newMessages returns a step's gRPC request and an empty response.
func (w *harness) newMessages(t *testing.T, s step) (req, got proto.Message) {
	t.Helper()
	in := s.in
	if in == "" {
		in = toMessageJSON(t, s.body)
	}
	method, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(s.serviceName() + "." + s.rpc))
	if err != nil {
		t.Fatal(err)
	}
	m := method.(protoreflect.MethodDescriptor)
	req, got = newMessage(t, m.Input()), newMessage(t, m.Output())
	if err := protojson.Unmarshal([]byte(w.expandPlaceholders(in)), req); err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	return req, got
}

func (w *harness) callGRPC(t *testing.T, s step) response {
	t.Helper()
	req, got := w.newMessages(t, s)
	w.recordFields(req.ProtoReflect())
	ctx := t.Context()
	if s.as != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer nk_"+s.as)
	}
	if err := w.conn.Invoke(ctx, "/"+s.serviceName()+"/"+s.rpc, req, got); err != nil {
		return w.parseStatus(t, err)
	}
	w.recordFields(got.ProtoReflect())
	document, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	return w.parseResponse(t, "OK", document, nil)
}

// recordFields adds the fields that are set in m and its nested messages to seenFields.
func (w *harness) recordFields(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		w.seenFields[f.FullName()] = true
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				w.recordFields(v.List().Get(i).Message())
			}
		default:
			w.recordFields(v.Message())
		}
		return true
	})
}

// toMessageJSON converts an HTTP body to a gRPC request, in which data is a string.
func toMessageJSON(t *testing.T, body string) string {
	t.Helper()
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(body), &fields); err != nil {
		t.Fatal(err)
	}
	if data, ok := fields["data"]; ok {
		fields["data"], _ = json.Marshal(string(data))
	}
	out, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func newMessage(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	t.Helper()
	kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		t.Fatal(err)
	}
	return kind.New().Interface()
}

// parseStatus converts a gRPC error to the fields of a problem document.
func (w *harness) parseStatus(t *testing.T, err error) response {
	t.Helper()
	s := status.Convert(err)
	a := response{s.Code().String(), map[string]string{}}
	text := s.Message()
	for _, detail := range s.Details() {
		switch d := detail.(type) {
		case *errdetails.ErrorInfo:
			a.fields["code"] = d.Reason
			for name, value := range d.Metadata {
				w.flattenFields(a.fields, name, value)
			}
		case *errdetails.BadRequest:
			a.fields["field"], text = d.FieldViolations[0].Field, d.FieldViolations[0].Description
		case *errdetails.RetryInfo:
			a.fields["retry_after"] = strconv.Itoa(int(d.RetryDelay.AsDuration() / time.Second))
		}
	}
	// This is the only intended difference in wording between the two APIs.
	w.flattenFields(a.fields, "detail", strings.Replace(text, "request message exceeds", "request body exceeds", 1))
	if strings.Contains(s.String(), "secret") {
		t.Errorf("the cause is shown: %s", s)
	}
	return a
}
