package rpc_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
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

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/rpc"
)

// world is an engine with both doors.
type world struct {
	http http.Handler
	conn *grpc.ClientConn
	reg  *prometheus.Registry
	// ids are the last ones that it answered with, by their prefix.
	ids map[string]string
	// exact keeps ids, times and names of processes in what is compared.
	exact bool
	// said has the fields, by their full names, that were set in a message of gRPC.
	said map[protoreflect.FullName]bool
}

func key(name, tenant string, scopes []calls.Scope, types ...string) calls.Key {
	sum := sha256.Sum256([]byte("nk_" + name))
	return calls.Key{Name: name, Tenant: tenant, Scopes: scopes, Types: types, SHA256: hex.EncodeToString(sum[:])}
}

var keys = []calls.Key{
	key("all", "shop", []calls.Scope{calls.ScopeEvents, calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
	key("notes", "shop", []calls.Scope{calls.ScopeSend}, "note"),
	key("operate", "shop", []calls.Scope{calls.ScopeOperate}),
	key("nothing", "shop", nil),
	key("moved", "moved", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
	key("other", "bank", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}),
}

// regions puts the server in eu, and the home of the tenant "moved" in us.
var regions = calls.Regions{Local: "eu", URLs: map[string]string{"us": "https://us.example.com"}, Homes: map[string]string{"moved": "us"}}

func newWorld(t *testing.T) *world {
	t.Helper()
	return open(t, staged{newEngine(t)})
}

// inside is what stands behind the doors.
type inside interface {
	calls.Accepter
	calls.Reader
	calls.Searcher
	calls.Waiter
	calls.Health
	calls.Pauser
	calls.Suppressor
	calls.Canceller
	calls.Resolver
	calls.Redriver
}

func open(t *testing.T, in inside) *world {
	t.Helper()
	w := &world{reg: prometheus.NewRegistry(), ids: map[string]string{}, said: map[protoreflect.FullName]bool{}}
	ring, log := calls.NewRing(keys), slog.New(slog.DiscardHandler)
	w.http = api.NewHandler(api.Config{Fanouts: fanoutsOf(in), Regions: regions, Accepter: in, Reader: in, Searcher: in, Waiter: in, Health: in, Pauser: in, Suppressor: in,
		Canceller: in, Resolver: in, Redriver: in, Ring: ring, Registerer: w.reg, Log: log})
	w.conn = dial(t, rpc.New(rpc.Config{Desk: calls.NewDesk(calls.Config{Fanouts: fanoutsOf(in), Regions: regions, Accepter: in, Reader: in, Searcher: in, Waiter: in, Health: in, Pauser: in, Suppressor: in,
		Canceller: in, Resolver: in, Redriver: in, Ring: ring, Registerer: w.reg, Log: log})}))
	return w
}

// dial serves until the end of the test, and returns a connection.
func dial(t *testing.T, s *rpc.Server) *grpc.ClientConn {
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

// answer is what a caller got: the status in the terms of gRPC, and each field that
// says something, by its path.
type answer struct {
	status string
	fields map[string]string
}

// answered gathers an answer and remembers its ids.
func (w *world) answered(t *testing.T, status string, document []byte, more map[string]string) answer {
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
	a := answer{status, map[string]string{}}
	w.flatten(a.fields, "", all)
	for name, value := range more {
		a.fields[name] = value
	}
	return a
}

var (
	idOf = regexp.MustCompile(`\b(ntf|dlv|pau|sup)_[0-9a-v]{10,}`)
	// wrapped are the names that one door has around what the other answers with.
	wrapped = regexp.MustCompile(`^(notification|notifications\[0\]|pause|suppression|delivery)\.`)
	// echo is what only one door repeats of the request, or says by its status.
	echo = regexp.MustCompile(`^(dry_run|title|status)$`)
)

// flatten lists the fields that say something. What no two engines have in common is
// masked.
func (w *world) flatten(into map[string]string, at string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, below := range v {
			w.flatten(into, strings.TrimPrefix(at+"."+name, "."), below)
		}
		return
	case []any:
		if at == "differs" { // a detail of an error is one text in gRPC
			into[at] = strings.Trim(fmt.Sprint(v), "[]")
			return
		}
		for i := range v {
			w.flatten(into, at+"["+strconv.Itoa(i)+"]", v[i])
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

func (w *world) fill(text string) string {
	for prefix, id := range w.ids {
		text = strings.ReplaceAll(text, "{"+prefix+"}", id)
	}
	return text
}

var waits = regexp.MustCompile(`, "wait": "(\d+)s"`)

// byHTTP makes the call by HTTP.
func (w *world) byHTTP(t *testing.T, s step) answer {
	t.Helper()
	method, path, _ := strings.Cut(w.fill(s.http), " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(waits.ReplaceAllString(w.fill(s.body), "")))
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
	return w.answered(t, statuses[got.Code].String(), got.Body.Bytes(), more)
}

// service returns the full name of the service that has the step's RPC.
func (s step) service() string {
	if s.rpc == "ListEvents" {
		return "notifier.v1.EventService"
	}
	if strings.Contains(s.rpc, "Fanout") {
		return "notifier.v1.FanoutService"
	}
	if s.rpc == "Forget" {
		return "notifier.v1.PrivacyService"
	}
	if s.rpc == "ListCaps" {
		return "notifier.v1.CapService"
	}
	return "notifier.v1.NotifierService"
}

// messages are what a step asks by gRPC, and one for the answer.
func (w *world) messages(t *testing.T, s step) (asked, got proto.Message) {
	t.Helper()
	in := s.in
	if in == "" {
		in = asMessage(t, s.body)
	}
	method, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(s.service() + "." + s.rpc))
	if err != nil {
		t.Fatal(err)
	}
	m := method.(protoreflect.MethodDescriptor)
	asked, got = message(t, m.Input()), message(t, m.Output())
	if err := protojson.Unmarshal([]byte(w.fill(in)), asked); err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	return asked, got
}

// byGRPC makes the call by gRPC.
func (w *world) byGRPC(t *testing.T, s step) answer {
	t.Helper()
	asked, got := w.messages(t, s)
	w.notice(asked.ProtoReflect())
	ctx := t.Context()
	if s.as != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer nk_"+s.as)
	}
	if err := w.conn.Invoke(ctx, "/"+s.service()+"/"+s.rpc, asked, got); err != nil {
		return w.refused(t, err)
	}
	w.notice(got.ProtoReflect())
	document, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	return w.answered(t, "OK", document, nil)
}

// notice remembers which fields of a message are set, and of those within it.
func (w *world) notice(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		w.said[f.FullName()] = true
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				w.notice(v.List().Get(i).Message())
			}
		default:
			w.notice(v.Message())
		}
		return true
	})
}

// asMessage is the body of an HTTP request as a message has it.
func asMessage(t *testing.T, body string) string {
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

func message(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	t.Helper()
	kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		t.Fatal(err)
	}
	return kind.New().Interface()
}

// refused reads the details of an error as the members of a problem document.
func (w *world) refused(t *testing.T, err error) answer {
	t.Helper()
	s := status.Convert(err)
	a := answer{s.Code().String(), map[string]string{}}
	text := s.Message()
	for _, detail := range s.Details() {
		switch d := detail.(type) {
		case *errdetails.ErrorInfo:
			a.fields["code"] = d.Reason
			for name, value := range d.Metadata {
				w.flatten(a.fields, name, value)
			}
		case *errdetails.BadRequest:
			a.fields["field"], text = d.FieldViolations[0].Field, d.FieldViolations[0].Description
		case *errdetails.RetryInfo:
			a.fields["retry_after"] = strconv.Itoa(int(d.RetryDelay.AsDuration() / time.Second))
		}
	}
	// What is a body to one door is a message to the other.
	w.flatten(a.fields, "detail", strings.Replace(text, "request message exceeds", "request body exceeds", 1))
	if strings.Contains(s.String(), "secret") {
		t.Errorf("the cause is shown: %s", s)
	}
	return a
}
