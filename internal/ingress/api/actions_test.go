package api

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// fakeActions records cancellations, resolutions and redrives, and returns preset results.
type fakeActions struct {
	calls.Backend
	acted      notifier.Acted
	err        error
	already    bool
	state      notifier.State
	selection  notifier.Selection
	by         notifier.Cancellation
	resolution notifier.Resolution
	redrive    *notifier.Redrive
	calls      int
}

func (*fakeActions) CountReplacing(context.Context, string, []notifier.DeliveryID) int { return 0 }

func (d *fakeActions) Cancel(ctx context.Context, tenant string, id notifier.ID, by notifier.Cancellation) (*notifier.Notification, error) {
	d.calls++
	d.by = by
	n, err := d.Notification(ctx, tenant, id)
	if err == nil {
		n.Deliveries = []notifier.DeliveryState{n.Deliveries[0], n.Deliveries[0]}
		n.Deliveries[0].State, n.Deliveries[0].Reason = notifier.StateCancelled, by.Reason
		n.Deliveries[1].State, n.Deliveries[1].PossibleEffects = notifier.StateSending, 1
	}
	return n, err
}

func (d *fakeActions) CancelAll(_ context.Context, s notifier.Selection, by notifier.Cancellation) (notifier.Acted, error) {
	d.calls++
	d.selection, d.by = s, by
	return d.acted, d.err
}

func (d *fakeActions) Resolve(_ context.Context, _ string, r notifier.Resolution) (*notifier.DeliveryState, bool, error) {
	d.calls++
	d.resolution = r
	out := &notifier.DeliveryState{ID: r.ID, Channel: notifier.ChannelAPNs, State: d.state}
	if !r.Sent {
		out.Acts = []notifier.ActView{{Act: notifier.ActNotSent, By: r.By, Why: r.Why}}
	}
	return out, d.already, d.err
}

func (d *fakeActions) ResolveAll(_ context.Context, s notifier.Selection, r notifier.Resolution, again *notifier.Redrive) (notifier.Acted, error) {
	d.calls++
	d.selection, d.resolution, d.redrive = s, r, again
	return d.acted, d.err
}

func (d *fakeActions) Redrive(_ context.Context, _ string, r notifier.Redrive) (*notifier.DeliveryState, bool, error) {
	d.calls++
	d.redrive = &r
	next := r.ID
	next.Ordinal++
	return &notifier.DeliveryState{ID: next, Channel: notifier.ChannelAPNs, State: notifier.StatePending, RedriveOf: r.ID}, d.already, d.err
}

func (d *fakeActions) RedriveAll(_ context.Context, s notifier.Selection, r notifier.Redrive) (notifier.Acted, error) {
	d.calls++
	d.selection, d.redrive = s, &r
	return d.acted, d.err
}

// newActionsAPI returns an API that holds one notification. Its tenant is "shop" if there are API
// keys, and "default" otherwise.
func newActionsAPI(t *testing.T, change ...func(*Config)) (*testAPI, *fakeActions, notifier.Notification) {
	t.Helper()
	d := &fakeActions{state: notifier.StateUnknown}
	s := newTestAPI(append(change, func(c *Config) {
		d.Backend = c.Backend
		c.Backend = d
	})...)
	var headers []string
	if len(change) > 0 {
		headers = bearerHeader("all")
	}
	return s, d, wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, append(headers, "Idempotency-Key", "order-42/shipped")...), 202)
}

// wantJSON makes a request and expects status 200 with exactly the given body.
func wantJSON(t *testing.T, s *testAPI, want, method, path, body string, headers ...string) {
	t.Helper()
	if w := s.doRequest(method, path, body, headers...); w.Code != http.StatusOK || w.Body.String() != want {
		t.Errorf("%s %s %s: got %d\n%s, want\n%s", method, path, body, w.Code, w.Body, want)
	}
}

func TestCancel_ResultPerDelivery(t *testing.T) {
	t.Parallel()
	s, d, n := newActionsAPI(t)
	id := n.Deliveries[0].ID.String()
	one := func(result, state, reason, effects string) string {
		return `{"id":"` + id + `","channel":"apns","address":"740f…19e7","result":"` + result + `","state":"` + state + `","reason":"` + reason + `","possible_effects":` + effects + `}`
	}
	want := `{"id":"` + n.ID.String() + `","cancelled":1,"too_late":1,"deliveries":[` + one("cancelled", "cancelled", "operator", "0") + `,` + one("too_late", "sending", "due", "1") + `]}`
	wantJSON(t, s, want, "DELETE", "/v1/notifications/"+n.ID.String()+"?why=a+slip", "")
	wantJSON(t, s, want, "POST", "/v1/cancellations", `{"key":"order-42/shipped","why":"a slip"}`)
	if d.by != (notifier.Cancellation{Reason: notifier.ReasonOperator, By: "loopback", Why: "a slip"}) {
		t.Errorf("cancelled as %+v", d.by)
	}
	dry := `{"id":"` + n.ID.String() + `","cancelled":1,"too_late":0,"deliveries":[` + one("cancelled", "pending", "due", "0") + `],"dry_run":true}`
	wantJSON(t, s, dry, "DELETE", "/v1/notifications/"+n.ID.String()+"?dry_run=true", "")
	wantJSON(t, s, dry, "POST", "/v1/cancellations", `{"key":"order-42/shipped","dry_run":true}`)
	if d.calls != 2 {
		t.Errorf("got %d cancellations, want 2: a dry run is none", d.calls)
	}
}

func TestActions_ByFilter(t *testing.T) {
	t.Parallel()
	s, d, n := newActionsAPI(t)
	d.acted = notifier.Acted{Done: 3, Already: 2, Redriven: 1, Skipped: 4, Refused: 1, Next: "0.ntf_x",
		Refusals: []notifier.Refusal{{Detail: "no", Count: 1, Example: n.Deliveries[0].ID}}}
	rest := `"already":2,"skipped":4,"refused":1,"refusals":[{"detail":"no","count":1,"example":"` + n.Deliveries[0].ID.String() + `"}],"dry_run":true,"next_cursor":"0.ntf_x"}`
	filter := `{"filter":{"type":"digest","channel":"email","state":"unknown","reason":"reply_lost","recipient":"u_1","address":"ann@example.com",` +
		`"since":"2026-12-01T09:00:00Z","until":"2026-12-02T09:00:00Z"},"cursor":"1","dry_run":true,"why":"so"`
	wantJSON(t, s, `{"cancelled":3,"too_late":1,"dry_run":true,"next_cursor":"0.ntf_x"}`, "POST", "/v1/cancellations", filter+`}`)
	wantJSON(t, s, `{"redriven":3,`+rest, "POST", "/v1/redrives", filter+`,"expires_at":"2027-01-01T00:00:00Z"}`)
	wantJSON(t, s, `{"resolved":3,"redriven":1,`+rest, "POST", "/v1/resolutions", filter+`,"sent":false,"redrive":true,"force":true}`)
	at := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	want := notifier.Selection{Tenant: "default", Cursor: "1", DryRun: true, Filter: notifier.Filter{Type: "digest", Channel: "email", State: "unknown",
		Reason: "reply_lost", Recipient: "u_1", Address: "ann@example.com", Since: at, Until: at.Add(24 * time.Hour)}}
	if diff := cmp.Diff(want, d.selection); diff != "" {
		t.Errorf("selection (-want +got):\n%s", diff)
	}
	if d.redrive == nil || d.redrive.By != "loopback" || d.redrive.Why != "so" || !d.resolution.Force || d.resolution.Sent {
		t.Errorf("got the resolution %+v and the redrive %+v", d.resolution, d.redrive)
	}
	s.doRequest("POST", "/v1/redrives", `{"filter":{"state":"dead"},"everyone":true}`)
	if ago := time.Since(d.selection.EndedSince); ago < 167*time.Hour || ago > 169*time.Hour || !d.selection.Since.IsZero() {
		t.Errorf("without since: got those accepted since %v that ended in the last %v, want any time and a week", d.selection.Since, ago)
	}
}

func TestResolve_ReportsRedrivable(t *testing.T) {
	t.Parallel()
	s, d, n := newActionsAPI(t)
	path := deliveryPath + n.Deliveries[0].ID.String()
	for body, want := range map[string]string{
		`{"sent":false,"why":"looked"}`:  `"redrivable":true}`,
		`{"sent":false,"redrive":true}`:  `"redrive_of":"` + n.Deliveries[0].ID.String() + `"`,
		`{"sent":false,"dry_run":true}`:  `"dry_run":true}`,
		`{"sent":true,"why":"it is in"}`: `"redrivable":true}`,
	} {
		w := s.doRequest("POST", path+"/resolve", body)
		if w.Code != 200 || !strings.Contains(w.Body.String(), want) || w.Header().Get("Idempotent-Replayed") != "" {
			t.Errorf("%s: got %d %s, want %s in it", body, w.Code, w.Body, want)
		}
	}
	d.already = true
	for _, act := range []string{"/resolve", "/redrive"} {
		body := map[string]string{"/resolve": `{"sent":true}`, "/redrive": `{}`}[act]
		if w := s.doRequest("POST", path+act, body); w.Code != 200 || w.Header().Get("Idempotent-Replayed") != "true" {
			t.Errorf("%s again: got %d, %v: %s", act, w.Code, w.Header(), w.Body)
		}
	}
	d.err = &notifier.Error{Code: notifier.CodeStateConflict, Message: "it is known", Details: map[string]any{"state": "sent"}}
	for _, act := range []string{"/resolve", "/redrive"} {
		w := s.doRequest("POST", path+act, map[string]string{"/resolve": `{"sent":true}`, "/redrive": `{}`}[act])
		wantProblem(t, w, 409, notifier.CodeStateConflict, "")
		if !strings.Contains(w.Body.String(), `"state":"sent"`) {
			t.Errorf("got %s, want the state in it", w.Body)
		}
	}
}

func TestActions_Rejected(t *testing.T) {
	t.Parallel()
	s, d, n := newActionsAPI(t)
	id := n.Deliveries[0].ID
	none := notifier.DeliveryID{Notification: id.Notification, Ordinal: 7}
	for _, tc := range []struct {
		method, path, body string
		status             int
		code               notifier.Code
		field              string
	}{
		{"POST", "/v1/cancellations", `{}`, 400, notifier.CodeInvalid, "filter"},
		{"POST", "/v1/cancellations", `{"filter":{}}`, 400, notifier.CodeInvalid, "filter"},
		{"POST", "/v1/cancellations", `{"filter":{"type":""}}`, 400, notifier.CodeInvalid, "filter"},
		{"POST", "/v1/cancellations", `{"filter":{"type":"a"},"key":"k"}`, 400, notifier.CodeInvalid, "filter"},
		{"POST", "/v1/cancellations", `{"key":"none"}`, 404, notifier.CodeNotFound, "id"},
		{"POST", "/v1/cancellations", `{"filter":{"channel":"pigeon"}}`, 400, notifier.CodeInvalid, "filter.channel"},
		{"POST", "/v1/cancellations", `{"filter":{"fanout":"fan_1"}}`, 400, notifier.CodeInvalid, "filter.fanout"},
		{"POST", "/v1/cancellations", `{"filter":{"kind":"a"}}`, 400, notifier.CodeUnknownField, "filter.kind"},
		{"POST", "/v1/cancellations", `{"filter":{"type":"a"},"sent":true}`, 400, notifier.CodeUnknownField, "sent"},
		{"POST", "/v1/cancellations", `{"filter":{"type":"a"},"dry_run":"yes"}`, 400, notifier.CodeInvalid, "dry_run"},
		{"POST", "/v1/redrives", `{"filter":{"since":"2026-12-02T09:00:00Z","until":"2026-12-01T09:00:00Z"}}`, 400, notifier.CodeInvalid, "filter.until"},
		{"POST", "/v1/resolutions", `{"filter":{"type":"a"}}`, 400, notifier.CodeInvalid, "sent"},
		{"POST", "/v1/resolutions", `{"filter":{"type":"a"},"sent":true,"redrive":true}`, 400, notifier.CodeInvalid, "redrive"},
		{"POST", "/v1/resolutions", `{"filter":{"type":"a"},"sent":false,"expires_at":"2027-01-01T00:00:00Z"}`, 400, notifier.CodeInvalid, "expires_at"},
		{"POST", deliveryPath + id.String() + "/resolve", `{"sent":null}`, 400, notifier.CodeInvalid, "sent"},
		{"POST", deliveryPath + none.String() + "/resolve", `{"sent":true}`, 404, notifier.CodeNotFound, "id"},
		{"POST", deliveryPath + "dlv_x/redrive", `{}`, 404, notifier.CodeNotFound, "id"},
		{"POST", deliveryPath + notifier.DeliveryID{}.String() + "/redrive", `{}`, 404, notifier.CodeNotFound, "id"},
		{"POST", deliveryPath + id.String() + "/cancel", `{}`, 404, notifier.CodeNotFound, "path"},
		{"GET", deliveryPath + id.String() + "/redrive", "", 405, notifier.CodeInvalid, "method"},
		{"DELETE", "/v1/notifications/ntf_x", "", 404, notifier.CodeNotFound, "id"},
		{"DELETE", "/v1/notifications/" + n.ID.String() + "?dry_run=1", "", 400, notifier.CodeInvalid, "dry_run"},
		{"DELETE", "/v1/notifications/" + n.ID.String() + "?why=%00", "", 400, notifier.CodeInvalid, "why"},
	} {
		wantProblem(t, s.doRequest(tc.method, tc.path, tc.body), tc.status, tc.code, tc.field)
	}
	if d.calls != 0 {
		t.Errorf("%d rejected requests were executed", d.calls)
	}
}

func TestActions_Scopes(t *testing.T) {
	t.Parallel()
	s, d, n := newActionsAPI(t, withKeys, func(c *Config) {
		c.Ring = calls.NewKeyring(append(testKeys(), secretKey("some", "shop", []calls.Scope{calls.ScopeSend, calls.ScopeOperate}, "login_*"), secretKey("bank", "bank", []calls.Scope{calls.ScopeSend, calls.ScopeOperate})))
	})
	notification, delivery := "/v1/notifications/"+n.ID.String(), deliveryPath+n.Deliveries[0].ID.String()
	for _, tc := range []struct {
		key, method, path, body string
		status                  int
		code                    notifier.Code
		field                   string
	}{
		{"read", "DELETE", notification, "", 403, notifier.CodeForbidden, "Authorization"},
		{"read", "POST", "/v1/cancellations", `{"key":"order-42/shipped"}`, 403, notifier.CodeForbidden, "Authorization"},
		{"send", "POST", delivery + "/resolve", `{"sent":true}`, 403, notifier.CodeForbidden, "Authorization"},
		{"send", "POST", delivery + "/redrive", `{}`, 403, notifier.CodeForbidden, "Authorization"},
		{"send", "POST", "/v1/redrives", `{"filter":{"state":"dead"}}`, 403, notifier.CodeForbidden, "Authorization"},
		{"some", "DELETE", notification, "", 403, notifier.CodeForbidden, "type"},
		{"some", "POST", delivery + "/redrive", `{}`, 403, notifier.CodeForbidden, "type"},
		{"some", "POST", "/v1/redrives", `{"filter":{"state":"dead","type":"order_shipped"}}`, 403, notifier.CodeForbidden, "type"},
		{"bank", "DELETE", notification, "", 404, notifier.CodeNotFound, "id"},
		{"bank", "POST", "/v1/cancellations", `{"key":"order-42/shipped"}`, 404, notifier.CodeNotFound, "id"},
		{"bank", "POST", delivery + "/resolve", `{"sent":true}`, 404, notifier.CodeNotFound, "id"},
		{"bank", "POST", delivery + "/redrive", `{}`, 404, notifier.CodeNotFound, "id"},
	} {
		wantProblem(t, s.doRequest(tc.method, tc.path, tc.body, bearerHeader(tc.key)...), tc.status, tc.code, tc.field)
	}
	if d.calls != 0 {
		t.Errorf("%d rejected requests were executed", d.calls)
	}
	if w := s.doRequest("DELETE", notification, "", bearerHeader("send")...); w.Code != 200 || d.by != (notifier.Cancellation{Reason: notifier.ReasonCaller, By: "send"}) {
		t.Errorf("got %d, cancelled as %+v: %s", w.Code, d.by, w.Body)
	}
}
