package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/policy"
)

// fakeEngine stores notifications in memory and detects replays like the real engine. Its fields
// make it fail, panic or block.
type fakeEngine struct {
	calls.Backend // nil: the tests of the other calls wrap the fake

	mu       sync.Mutex
	next     uint16
	byKey    map[string]*stored
	settled  chan struct{} // closed when all deliveries are finished
	policies *policy.Set

	acceptErr, readErr, readyErr error
	acceptPanic                  any
	hang                         chan struct{} // Accept blocks until it is closed
	began                        chan struct{} // if not nil, Accept signals here before it blocks
	problems                     []status.Problem
	ignored                      []string
	waited                       error // the result of the last WaitResult
	last                         notifier.Request
}

type stored struct {
	req notifier.Request
	n   notifier.Notification
}

func newFakeEngine() *fakeEngine {
	policies, _ := policy.Load(fstest.MapFS{"order_shipped.yaml": {Data: []byte("order: claim_first\nchannels: [apns]\n")}}, ".")
	return &fakeEngine{byKey: map[string]*stored{}, settled: make(chan struct{}), policies: policies}
}

func (f *fakeEngine) Accept(_ context.Context, req notifier.Request) (notifier.Accepted, error) {
	if f.hang != nil {
		if f.began != nil {
			f.began <- struct{}{}
		}
		<-f.hang
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last = req
	if f.acceptPanic != nil {
		panic(f.acceptPanic)
	}
	if f.acceptErr != nil {
		return notifier.Accepted{}, f.acceptErr
	}
	if s, ok := f.byKey[req.Tenant+"\x00"+req.Key]; ok {
		return f.replayStored(s, req)
	}
	f.next++
	id := notifier.NewID(time.UnixMilli(1_800_000_000_000), f.next, [8]byte{})
	f.byKey[req.Tenant+"\x00"+req.Key] = &stored{req, notifier.Notification{
		ID: id, Tenant: req.Tenant, Key: req.Key, Type: req.Type, Recipient: req.Recipient,
		State: notifier.StatePending, Counts: map[notifier.State]int{notifier.StatePending: 1},
		Order: notifier.OrderSendFirst, PolicyVersion: "sha256:00",
		Deliveries: []notifier.DeliveryState{{ID: notifier.DeliveryID{Notification: id}, Channel: notifier.ChannelAPNs,
			Address: notifier.Redact("740f1234567819e7"), State: notifier.StatePending, Reason: notifier.ReasonDue}},
	}}
	return notifier.Accepted{ID: id, Ignored: f.ignored}, nil
}

func (f *fakeEngine) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, f.Accept)
}

func (f *fakeEngine) replayStored(s *stored, req notifier.Request) (notifier.Accepted, error) {
	if s.req.Type != req.Type || s.req.Recipient != req.Recipient || !reflect.DeepEqual(s.req.Data, req.Data) {
		return notifier.Accepted{}, &notifier.Error{Code: notifier.CodeKeyReused, Field: "key", Message: "one key, one request",
			Details: map[string]any{"differs": []string{"data"}, "id": s.n.ID.String()}}
	}
	s.n.Repeats++
	acc := notifier.Accepted{ID: s.n.ID, Replayed: true}
	if s.req.Locale != req.Locale {
		acc.Ignored = []string{"locale"}
	}
	return acc, nil
}

func (f *fakeEngine) findStored(ok func(*stored) bool) (*notifier.Notification, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.readErr != nil {
		return nil, f.readErr
	}
	for _, s := range f.byKey {
		if ok(s) {
			n := s.n
			select {
			case <-f.settled:
				n.State = notifier.StateSent
			default:
			}
			return &n, nil
		}
	}
	return nil, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such notification"}
}

func (f *fakeEngine) Notification(_ context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	return f.findStored(func(s *stored) bool { return s.n.Tenant == tenant && s.n.ID == id })
}

func (f *fakeEngine) ByKey(_ context.Context, tenant, key string) (*notifier.Notification, error) {
	return f.findStored(func(s *stored) bool { return s.n.Tenant == tenant && s.n.Key == key })
}

func (f *fakeEngine) WaitResult(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	var err error
	select {
	case <-f.settled:
	case <-ctx.Done():
		err = ctx.Err()
	}
	f.mu.Lock()
	f.waited = err
	f.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return f.Notification(ctx, tenant, id)
}

func (f *fakeEngine) CheckReady() error                                 { return f.readyErr }
func (f *fakeEngine) Problems() []status.Problem                        { return slices.Clone(f.problems) }
func (*fakeEngine) AwaitCheck(context.Context)                          {}
func (*fakeEngine) AllowsAccount(string, notifier.Channel, string) bool { return true }

func (f *fakeEngine) Policies() *policy.Set                                        { return f.policies }
func (*fakeEngine) RecordRejection(_, _, _ string, _ *notifier.Error)              {}
func (*fakeEngine) DescribeUnknownAccount(string, notifier.Channel, string) string { return "" }
func (*fakeEngine) DescribeInvalidAddress(notifier.Channel, string) string         { return "" }

func (f *fakeEngine) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (all []*notifier.Notification, _ error) {
	for _, id := range ids {
		n, err := f.Notification(ctx, tenant, id)
		if e, ok := errors.AsType[*notifier.Error](err); ok && e.Code == notifier.CodeNotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func (*fakeEngine) Search(context.Context, notifier.Search) (notifier.Page, error) {
	return notifier.Page{}, nil
}

func (*fakeEngine) Replay(_ notifier.Request, ifNew error) (notifier.Accepted, error) {
	return notifier.Accepted{}, ifNew
}

// noFanouts is a ledger without fan-outs.
type noFanouts struct{ calls.Fanouts }

func (noFanouts) Find(context.Context, string, string) (*fanout.Fanout, error) { return nil, nil }
func (noFanouts) Recent(context.Context, string, int) ([]fanout.Fanout, error) { return nil, nil }

// testAPI is a handler backed by a fakeEngine, with its log and metrics.
type testAPI struct {
	*fakeEngine
	http.Handler
	log *bytes.Buffer
	reg *prometheus.Registry
}

func newTestAPI(change ...func(*Config)) *testAPI {
	s := &testAPI{fakeEngine: newFakeEngine(), log: &bytes.Buffer{}, reg: prometheus.NewRegistry()}
	cfg := Config{Config: calls.Config{
		Accepter: s.fakeEngine, Backend: s.fakeEngine, Health: s.fakeEngine, Fanouts: noFanouts{},
		Ring: calls.NewKeyring(nil), Limits: calls.NewLimits(), Registerer: s.reg,
		Log: slog.New(slog.NewJSONHandler(s.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}}
	for _, c := range change {
		c(&cfg)
	}
	s.Handler = NewHandler(cfg)
	return s
}

// doRequest serves a request and validates it and its response against openapi.json. headers holds
// alternating names and values.
func (s *testAPI) doRequest(method, path, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
			continue
		}
		r.Header.Add(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	loadContract().checkExchange(r, body, w)
	return w
}

type problem struct {
	Title, Code, Detail, Field, ID string
	Status                         int
	Differs                        []string
	Limit                          int
	RetryAfter                     int `json:"retry_after"`
}

// wantProblem checks the status, media type, code and field of an error response.
func wantProblem(t *testing.T, w *httptest.ResponseRecorder, status int, code notifier.Code, field string) problem {
	t.Helper()
	var p problem
	if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil {
		t.Fatalf("read the problem %q: %v", w.Body, err)
	}
	if w.Code != status || p.Status != status || p.Code != string(code) || p.Field != field {
		t.Fatalf("got status %d (%d in the document), code %q, field %q; want %d, %q, %q: %s",
			w.Code, p.Status, p.Code, p.Field, status, code, field, w.Body)
	}
	if ct := w.Header().Get("Content-Type"); ct != "application/problem+json" {
		t.Errorf("got content type %q", ct)
	}
	if p.Title != http.StatusText(status) || p.Detail == "" {
		t.Errorf("got title %q, detail %q", p.Title, p.Detail)
	}
	return p
}

func wantNotification(t *testing.T, w *httptest.ResponseRecorder, status int) notifier.Notification {
	t.Helper()
	var n notifier.Notification
	if w.Code != status {
		t.Fatalf("got status %d, want %d: %s", w.Code, status, w.Body)
	}
	if err := json.Unmarshal(w.Body.Bytes(), &n); err != nil {
		t.Fatalf("read the notification %q: %v", w.Body, err)
	}
	return n
}

const shipped = `{"type":"order_shipped","recipient":"u_42","to":{"apns":[{"token":"740f1234567819e7"}]},"data":{"order_id":"42"}}`
