package rpc_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/policy"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// newPopulated returns a deterministic value in which every field is set, each to a different value.
func newPopulated[T any]() (v T) {
	populateValue(reflect.ValueOf(&v).Elem(), new(int))
	return v
}

func populateValue(v reflect.Value, n *int) {
	*n++
	switch v.Kind() {
	case reflect.String:
		v.SetString(fmt.Sprintf("text-%d", *n))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(int64(*n))
	case reflect.Uint8, reflect.Uint16:
		v.SetUint(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populateValue(v.Elem(), n)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			populateValue(v.Index(i), n)
		}
	case reflect.Map:
		name, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		populateValue(name, n)
		populateValue(value, n)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(name, value)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Date(2026, 1, 2, 3, 4, *n, *n, time.UTC)))
			return
		}
		for _, field := range v.Fields() {
			populateValue(field, n)
		}
	default:
		panic("a field of a new kind: " + v.Kind().String())
	}
}

// recordingBackend records its arguments and returns fully populated results.
type recordingBackend struct {
	backend
	arguments []any
}

func (f *recordingBackend) recordArguments(what ...any) { f.arguments = append(f.arguments, what...) }

func (f *recordingBackend) Accept(_ context.Context, req notifier.Request) (notifier.Accepted, error) {
	f.recordArguments(req)
	return newPopulated[notifier.Accepted](), nil
}

func (f *recordingBackend) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, f.Accept)
}

// Notification returns one cancelled and one redrivable delivery.
func (f *recordingBackend) Notification(_ context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	f.recordArguments(tenant, id)
	n := newPopulated[notifier.Notification]()
	n.Deliveries[0].State, n.Deliveries[1].State = notifier.StateCancelled, notifier.StateDead
	n.Ignored = nil         // only Send sets it
	n.Cancel = !id.IsZero() // a cancel by key then reports replaced versions
	return &n, nil
}

func (f *recordingBackend) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	f.recordArguments(key)
	return f.Notification(ctx, tenant, notifier.ID{})
}

func (f *recordingBackend) Search(_ context.Context, s notifier.Search) (notifier.Page, error) {
	s.Collect = nil // functions cannot be compared
	f.recordArguments(s)
	if s.Possibly != "" {
		return notifier.Page{}, nil // such a search would follow the same cursor until its time is up
	}
	return newPopulated[notifier.Page](), nil
}

func (f *recordingBackend) CapUsage(_ context.Context, q notifier.CapQuery) ([]notifier.CapUsage, error) {
	f.recordArguments(q)
	return newPopulated[[]notifier.CapUsage](), nil
}

func (*recordingBackend) WaitResult(context.Context, string, notifier.ID) (*notifier.Notification, error) {
	return nil, context.DeadlineExceeded
}

func (f *recordingBackend) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (all []*notifier.Notification, _ error) {
	for _, id := range ids {
		n, err := f.Notification(ctx, tenant, id)
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func (*recordingBackend) CheckReady() error                                              { return nil }
func (*recordingBackend) RecordRejection(_, _, _ string, _ *notifier.Error)              {}
func (*recordingBackend) DescribeUnknownAccount(string, notifier.Channel, string) string { return "" }
func (*recordingBackend) DescribeInvalidAddress(notifier.Channel, string) string         { return "" }

func (f *recordingBackend) Pause(p notifier.Pause) (notifier.Pause, error) {
	f.recordArguments(p)
	return newPopulated[notifier.Pause](), nil
}

func (f *recordingBackend) PrepareResume(_ context.Context, id string, force bool) error {
	f.recordArguments(id)
	return nil
}

func (f *recordingBackend) Resume(id, by, why string) (notifier.Pause, error) {
	f.recordArguments(id, by, why)
	return newPopulated[notifier.Pause](), nil
}

func (f *recordingBackend) Pauses(context.Context) ([]notifier.Pause, error) {
	return newPopulated[[]notifier.Pause](), nil
}

func (f *recordingBackend) PausesEnded(context.Context, time.Time) ([]notifier.Pause, error) {
	f.recordArguments("ended")
	return newPopulated[[]notifier.Pause](), nil
}

func (f *recordingBackend) Suppress(s notifier.Suppression) (notifier.Suppression, error) {
	f.recordArguments(s)
	created := newPopulated[notifier.Suppression]()
	created.Type = "reset"
	created.Channel = notifier.ChannelEmail
	return created, nil
}

// Policies returns a type with secret data, which the result of Suppress blocks.
func (*recordingBackend) Policies() *policy.Set {
	const reset = "order: claim_first\nchannels: [{channel: email}]\ndata: {link: {secret: true}}\n"
	set, _ := policy.Load(fstest.MapFS{"policies/reset.yaml": {Data: []byte(reset)}}, "policies")
	return set
}

func (f *recordingBackend) Unsuppress(tenant, id, by, why string) (notifier.Suppression, error) {
	f.recordArguments(tenant, id, by, why)
	return newPopulated[notifier.Suppression](), nil
}

func (f *recordingBackend) Suppressions(_ context.Context, s notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	f.recordArguments(s)
	return newPopulated[[]notifier.Suppression](), nil
}

func (f *recordingBackend) SearchSuppressions(ctx context.Context, s notifier.SuppressionFilter, _ []string) ([]notifier.Suppression, error) {
	return f.Suppressions(ctx, s)
}

func (f *recordingBackend) Cancel(ctx context.Context, tenant string, id notifier.ID, by notifier.Cancellation) (*notifier.Notification, error) {
	f.recordArguments(by)
	return f.Notification(ctx, tenant, id)
}

func (*recordingBackend) CountReplacing(context.Context, string, []notifier.DeliveryID) int { return 1 }

func (f *recordingBackend) CancelAll(_ context.Context, s notifier.Selection, by notifier.Cancellation) (notifier.Acted, error) {
	f.recordArguments(s, by)
	return newPopulated[notifier.Acted](), nil
}

func (f *recordingBackend) Resolve(_ context.Context, tenant string, r notifier.Resolution) (*notifier.DeliveryState, bool, error) {
	f.recordArguments(tenant, r)
	d := newPopulated[notifier.DeliveryState]()
	d.State, d.Acts[0].Act, d.Receipts = notifier.StateDead, notifier.ActNotSent, nil // redrivable under either order
	return &d, true, nil
}

func (f *recordingBackend) ResolveAll(_ context.Context, s notifier.Selection, r notifier.Resolution, again *notifier.Redrive) (notifier.Acted, error) {
	f.recordArguments(s, r, again)
	return newPopulated[notifier.Acted](), nil
}

func (f *recordingBackend) Redrive(_ context.Context, tenant string, r notifier.Redrive) (*notifier.DeliveryState, bool, error) {
	f.recordArguments(tenant, r)
	d := newPopulated[notifier.DeliveryState]()
	return &d, true, nil
}

func (f *recordingBackend) RedriveAll(_ context.Context, s notifier.Selection, r notifier.Redrive) (notifier.Acted, error) {
	f.recordArguments(s, r)
	return newPopulated[notifier.Acted](), nil
}

const everyAddress = `{"apns": [{"token": "740f4707bebcf74f9b7c25d48e3358945f6aa01da5ddb387462c7eaf61bb78ad", "account": "a", "registered_at": "2026-01-01T00:00:00.000000001Z"}],
	"fcm": [{"token": "fGh-12345678:APA91b_0123456789abcdefghij", "account": "b", "registered_at": "2026-01-02T00:00:00Z"}],
	"webpush": [{"endpoint": "https://push.example.com/abc", "keys": {"p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4", "auth": "BTBZMqHH6r4Tts7J_aSIgg"},
		"expirationTime": 1, "account": "c", "registered_at": "2026-01-03T00:00:00Z"}],
	"email": [{"address": "ann@example.com", "name": "Ann", "role": "cc", "account": "e"}], "sms": [{"number": "+15555550123", "account": "d", "registered_at": "2026-01-04T00:00:00Z"}],
	"expo": [{"token": "ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]", "account": "f", "registered_at": "2026-01-05T00:00:00Z"}],
	"webhook": [{"url": "https://example.com/hook", "secret": "acme"}]}`

var someDelivery = notifier.DeliveryID{Ordinal: 1}.String()

// fullSteps lists calls that together set every request field.
var fullSteps = []step{
	{http: postNotification, rpc: "Send", body: `{"key": "k", "type": "t", "recipient": "r", "to": ` + everyAddress + `, "data": {"a": [1, {"b": 1.50}]}, "locale": "fr-CA",
		"entity": "order-42", "version": 7, "home": "eu", "time_zone": "Asia/Tokyo",
		"attachments": [{"filename": "logo.png", "content_type": "image/png", "content_id": "logo", "content": "AP8="}],
		"send_at": "2026-01-01T00:00:00Z", "expires_at": "2026-01-02T00:00:00Z", "created_at": "2025-12-31T00:00:00Z", "wait": "1s"}`},
	{http: postNotification, rpc: "Send", body: `{"key": "k", "type": "t", "recipient": "r", "entity": "order-42", "version": 8, "cancel": true}`},
	{http: "GET /v1/notifications/ntf_06h9hrqpa9o014uteiee3vrtmk", rpc: "Get", in: `{"id": "ntf_06h9hrqpa9o014uteiee3vrtmk"}`},
	{http: "GET /v1/notifications?key=k", rpc: "Get", in: `{"key": "k"}`},
	{http: "GET /v1/notifications?fanout=fan_0123456789abcdef0123456789abcdef", rpc: "List", in: `{"fanout": "fan_0123456789abcdef0123456789abcdef"}`},
	{http: "POST /v1/redrives", rpc: "RedriveAll", body: `{"filter": {"fanout": "fan_0123456789abcdef0123456789abcdef"}}`},
	{http: "GET /v1/notifications?possibly=lost&since=2026-01-01T00:00:00Z", rpc: "List", in: `{"possibly": "lost", "since": "2026-01-01T00:00:00Z"}`},
	{http: "GET /v1/notifications?type=t&channel=sms&account=a&state=unknown&reason=reply_lost&recipient=r&address=a&since=2026-01-01T00:00:00Z&until=2026-01-02T00:00:00Z&limit=7&cursor=ntf_06h9hrqpa9o014uteiee3vrtmk",
		rpc: "List", in: `{"type": "t", "channel": "sms", "account": "a", "state": "unknown", "reason": "reply_lost", "recipient": "r", "address": "a", "since": "2026-01-01T00:00:00Z", "until": "2026-01-02T00:00:00Z",
		"limit": 7, "cursor": "ntf_06h9hrqpa9o014uteiee3vrtmk"}`},
	{http: "DELETE /v1/notifications/ntf_06h9hrqpa9o014uteiee3vrtmk?why=w", rpc: "Cancel", in: `{"id": "ntf_06h9hrqpa9o014uteiee3vrtmk", "why": "w"}`},
	{http: "POST /v1/cancellations", rpc: "Cancel", body: `{"key": "k", "why": "w", "dry_run": true, "home": "eu"}`},
	{http: "POST /v1/cancellations", rpc: "CancelAll", body: `{` + everyFilter + `, "everyone": true, "cursor": "c", "why": "w", "dry_run": true, "home": "eu"}`},
	{http: "POST /v1/deliveries/" + someDelivery + "/resolve", rpc: "Resolve", body: `{"sent": false, "why": "w", "force": true, "dry_run": true}`},
	{http: "POST /v1/deliveries/" + someDelivery + "/resolve", rpc: "Resolve", body: `{"sent": false, "redrive": true, "expires_at": "2026-01-02T00:00:00Z"}`},
	{http: "POST /v1/resolutions", rpc: "ResolveAll", body: `{` + everyFilter + `, "everyone": true, "cursor": "c", "include_redrives_before": "2026-01-01T00:00:00Z", "sent": false, "why": "w", "force": true, "redrive": true, "expires_at": "2026-01-02T00:00:00Z", "dry_run": true}`},
	{http: "POST /v1/deliveries/" + someDelivery + "/redrive", rpc: "Redrive", body: `{"expires_at": "2026-01-02T00:00:00Z", "why": "w", "dry_run": true}`},
	{http: "POST /v1/redrives", rpc: "RedriveAll", body: `{` + everyFilter + `, "everyone": true, "cursor": "c", "include_redrives_before": "2026-01-01T00:00:00Z", "expires_at": "2026-01-02T00:00:00Z", "why": "w", "dry_run": true}`},
	{http: "GET /v1/caps?recipient=r&type=t&data.order_id=42", rpc: "ListCaps", in: `{"recipient": "r", "type": "t", "data": {"order_id": "42"}}`},
	{http: "GET /v1/pauses", rpc: "ListPauses", in: `{}`},
	{http: "GET /v1/pauses?ended=true", rpc: "ListPauses", in: `{"ended": true}`},
	{http: "POST /v1/pauses", rpc: "Pause", body: `{"type": "t", "channel": "sms", "account": "a", "tenant": "shop", "until": "2199-01-01T00:00:00Z", "why": "w"}`},
	{http: "DELETE /v1/pauses/pau_x?why=w", rpc: "Resume", in: `{"id": "pau_x", "why": "w"}`},
	{http: "DELETE /v1/pauses/pau_x?force=true", rpc: "Resume", in: `{"id": "pau_x", "force": true}`},
	{http: "GET /v1/suppressions?address=a&channel=sms&type=t&cause=stop&limit=1&cursor=sup_x", rpc: "ListSuppressions",
		in: `{"address": "a", "channel": "sms", "type": "t", "cause": "stop", "limit": 1, "cursor": "sup_x"}`},
	{http: "GET /v1/suppressions?recipient=r&ended=true", rpc: "ListSuppressions", in: `{"recipient": "r", "ended": true}`},
	{http: "POST /v1/suppressions", rpc: "Suppress", body: `{"address": "a", "recipient": "r", "channel": "sms", "type": "t", "cause": "stop", "evidence": "e", "home": "eu"}`},
	{http: "DELETE /v1/suppressions/sup_x?why=w&home=eu", rpc: "Unsuppress", in: `{"id": "sup_x", "why": "w", "home": "eu"}`},
}

// Every request and response field has the same value over both APIs, and the steps cover every
// field of notifier.proto.
func TestParity_EveryField(t *testing.T) {
	t.Parallel()
	recorder := &recordingBackend{}
	w := newHarness(t, recorder)
	w.exact = true
	for _, s := range fullSteps {
		s.as = "all"
		if id, _, ok := strings.Cut(strings.TrimPrefix(s.http, "POST /v1/deliveries/"), "/"); ok && strings.Contains(s.http, "/deliveries/") {
			s.in = `{"id": "` + id + `", ` + s.body[1:]
		}
		want := w.callHTTP(t, s)
		overHTTP := recorder.arguments
		recorder.arguments = nil
		got := w.callGRPC(t, s)
		if diff := cmp.Diff(want.fields, got.fields); diff != "" || got.status != "OK" || want.status != "OK" {
			t.Errorf("%s %s: got %s, want %s and OK (-HTTP +gRPC):\n%s", s.http, s.body, got.status, want.status, diff)
		}
		// The diff prints redacted addresses but compares them in full.
		if diff := cmp.Diff(overHTTP, recorder.arguments); diff != "" || len(overHTTP) == 0 && !strings.HasPrefix(s.http, "GET /v1/pauses") {
			t.Errorf("%s %s: backend arguments (-HTTP +gRPC):\n%s", s.http, s.body, diff)
		}
		recorder.arguments = nil
	}
	messages := notifierv1.File_notifier_v1_notifier_proto.Messages()
	for i := range messages.Len() {
		for j := range messages.Get(i).Fields().Len() {
			if f := messages.Get(i).Fields().Get(j); !w.seenFields[f.FullName()] {
				t.Errorf("no call here has a %s", f.FullName())
			}
		}
	}
}
