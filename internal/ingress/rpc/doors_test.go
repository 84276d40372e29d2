package rpc_test

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"

	"github.com/notifier/notifier"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// step is one call, the same by both doors. In all of it {ntf}, {dlv}, {pau} and
// {sup} stand for the last id of that kind that the door has answered with.
type step struct {
	name string
	// as is the API key.
	as string
	// http is the method and the path, rpc the method.
	http, rpc string
	// body is the body of the HTTP request, and the message too unless that has an in
	// of its own. There data is a text, and wait is a field.
	body, in string
	// code and field are of the error that is wanted; empty: none.
	code  notifier.Code
	field string
}

const notes = "POST /v1/notifications"

// note is a notification of a type, with more fields.
func note(typ, key, more string) string {
	return `{"type": "` + typ + `", "recipient": "u_1", "key": "` + key + `", "data": {"text": "hello"}, "to": {"webhook": [{"url": "https://example.com/` + key + `"}]}` + more + `}`
}

const everyFilter = `"filter": {"type": "note", "channel": "webhook", "account": "out", "state": "unknown", "reason": "reply_lost", "recipient": "u_1",
	"address": "https://example.com/a", "since": "2026-01-01T00:00:00Z", "until": "2026-02-01T00:00:00.5Z"}`

var steps = []step{
	{"send", "all", notes, "Send", note("note", "a", `, "wait": "30s"`), "", "", ""},
	{"again", "all", notes, "Send", note("note", "a", ""), "", "", ""},
	{"again, elsewhere", "all", notes, "Send", strings.Replace(note("note", "a", `, "locale": "fr"`), "example.com", "example.org", 1), "", "", ""},
	{"digits are kept", "all", notes, "Send", note("numbers", "n", `, "wait": "30s"`), "", "", ""},
	{"another recipient", "all", notes, "Send", strings.Replace(note("note", "a", ""), "u_1", "u_2", 1), "", notifier.CodeKeyReused, "key"},
	{"a channel of no use", "all", notes, "Send", strings.Replace(note("note", "b", `, "wait": "30s"`), `"to": {`, `"to": {"email": [{"address": "a@example.com"}], `, 1), "", "", ""},
	{"later", "all", notes, "Send", note("note", "later", `, "send_at": "2199-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "send_at"},
	{"created too long ago", "all", notes, "Send", note("note", "late", `, "created_at": "2001-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "created_at"},
	{"at no time", "all", notes, "Send", note("note", "later", `, "send_at": "0001-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "send_at"},
	{"by id", "all", "GET /v1/notifications/{ntf}", "Get", "", `{"id": "{ntf}"}`, "", ""},
	{"by the id of a delivery", "all", "GET /v1/notifications/{dlv}", "Get", "", `{"id": "{dlv}"}`, "", ""},
	{"cancelled by the id of a delivery", "all", "DELETE /v1/notifications/{dlv}", "Cancel", "", `{"id": "{dlv}"}`, notifier.CodeNotFound, "id"},
	{"by key", "all", "GET /v1/notifications?key=a", "Get", "", `{"key": "a"}`, "", ""},
	{"no such id", "all", "GET /v1/notifications/ntf_x", "Get", "", `{"id": "ntf_x"}`, notifier.CodeNotFound, "id"},
	{"of another tenant", "other", "GET /v1/notifications/{ntf}", "Get", "", `{"id": "{ntf}"}`, notifier.CodeNotFound, "id"},

	{"search", "all", "GET /v1/notifications?recipient=u_1&channel=webhook&limit=2", "List", "", `{"recipient": "u_1", "channel": "webhook", "limit": 2}`, "", ""},
	{"search, next page", "all", "GET /v1/notifications?type=note&limit=1&cursor={ntf}", "List", "", `{"type": "note", "limit": 1, "cursor": "{ntf}"}`, "", ""},
	{"search for an account", "all", "GET /v1/notifications?account=nobody", "List", "", `{"account": "nobody"}`, "", ""},
	{"search for a state of nothing", "all", "GET /v1/notifications?state=done", "List", "", `{"state": "done"}`, notifier.CodeInvalid, "state"},
	{"search in no time", "all", "GET /v1/notifications?since=2026-02-01T00:00:00Z&until=2026-01-01T00:00:00Z", "List", "",
		`{"since": "2026-02-01T00:00:00Z", "until": "2026-01-01T00:00:00Z"}`, notifier.CodeInvalid, "until"},

	{"no key", "all", notes, "Send", note("note", "", ""), "", notifier.CodeKeyRequired, "key"},
	{"a bad key", "all", notes, "Send", note("note", "é", ""), "", notifier.CodeInvalid, "key"},
	{"no type", "all", notes, "Send", note("", "x", ""), "", notifier.CodeInvalid, "type"},
	{"unknown type", "all", notes, "Send", note("nobody", "x", ""), "", notifier.CodeUnknownType, "type"},
	{"unknown datum", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"text"`, `"txet": 1, "text"`, 1), "", notifier.CodeUnknownField, "data.txet"},
	{"datum missing", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"text": "hello"`, "", 1), "", notifier.CodeDataMissing, "data.text"},
	{"bad datum", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"hello"`, `[1, 1e999]`, 1), "", notifier.CodeInvalid, "data.text[1]"},
	{"deep data", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"hello"`, strings.Repeat("[", 40)+strings.Repeat("]", 40), 1), "", notifier.CodeInvalid, "data.text" + strings.Repeat("[0]", 30)},
	{"many items", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"hello"`, "[0"+strings.Repeat(",0", 1000)+"]", 1), "", notifier.CodeInvalid, "data.text[1000]"},
	{"a datum twice", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"hello"`, `"hello", "text": ""`, 1), "", notifier.CodeInvalid, "data.text"},
	{"a time before all times", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"webhook"`, `"apns": [{"token": "ab", "registered_at": "0001-01-01T00:00:00Z"}], "webhook"`, 1), "",
		notifier.CodeInvalid, "to.apns[0].registered_at"},
	{"entity without version", "all", notes, "Send", note("note", "x", `, "entity": "order-42"`), "", notifier.CodeInvalid, "version"},
	{"unknown time zone", "all", notes, "Send", note("quiet", "x", `, "time_zone": "Paris"`), "", notifier.CodeInvalid, "time_zone"},
	{"template", "all", notes, "Send", note("broken", "x", ""), "", notifier.CodeTemplateFailed, "templates/broken/webhook.yaml: body.text"},
	{"no address of use", "all", notes, "Send", strings.Replace(note("note", "x", ""), `"webhook": [{"url"`, `"email": [{"address"`, 1), "", notifier.CodeNoAddress, "to"},
	{"bad address", "all", notes, "Send", strings.Replace(note("note", "x", ""), "https://", "ftp://", 1), "", notifier.CodeInvalid, "to.webhook[0].url"},
	{"large content", "all", notes, "Send", strings.Replace(note("note", "x", ""), "hello", strings.Repeat("x", 60<<10), 1), "", notifier.CodePayloadTooLarge, "templates/note/webhook.yaml"},
	{"large request", "all", notes, "Send", strings.Replace(note("note", "x", ""), "hello", strings.Repeat("x", 300<<10), 1), "", notifier.CodeRequestTooLarge, "body"},
	{"one odd entry", "all", notes, "Send", strings.Replace(note("note", "odd", `, "locale": "fr_CA", "wait": "30s"`), `[{"url"`, `[{"url": ""}, {"url": "nonsense"}, {"url"`, 1), "", "", ""},
	{"two names for one address", "all", notes, "Send", strings.Replace(note("note", "twice", `, "wait": "30s"`), `[{"url"`, `[{"url": " https://example.com/twice", "secret": "default"}, {"url"`, 1), "", "", ""},

	{"no API key", "", notes, "Send", note("note", "x", ""), "", notifier.CodeUnauthenticated, "Authorization"},
	{"scope", "operate", notes, "Send", note("note", "x", ""), "", notifier.CodeForbidden, "Authorization"},
	{"type of the key", "notes", notes, "Send", note("once", "x", ""), "", notifier.CodeForbidden, "type"},

	{"unknown", "all", notes, "Send", note("once", "unknown", `, "wait": "30s"`), "", "", ""},
	{"redriven too soon", "all", "POST /v1/deliveries/{dlv}/redrive", "Redrive", `{}`, `{"id": "{dlv}"}`, notifier.CodeStateConflict, ""},
	{"resolved without a word", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{}`, `{"id": "{dlv}"}`, notifier.CodeInvalid, "sent"},
	{"resolved", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{"sent": false, "force": true, "why": "asked"}`, `{"id": "{dlv}", "sent": false, "force": true, "why": "asked"}`, "", ""},
	{"resolved again", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{"sent": false, "force": true}`, `{"id": "{dlv}", "sent": false, "force": true}`, "", ""},
	{"would be redriven", "all", "POST /v1/deliveries/{dlv}/redrive", "Redrive", `{"dry_run": true}`, `{"id": "{dlv}", "dry_run": true}`, "", ""},
	{"no such delivery", "all", "POST /v1/deliveries/dlv_x/redrive", "Redrive", `{}`, `{"id": "dlv_x"}`, notifier.CodeNotFound, "id"},
	{"all resolved", "all", "POST /v1/resolutions", "ResolveAll", `{` + everyFilter + `, "sent": false, "redrive": true, "expires_at": "2199-01-01T00:00:00Z", "force": true, "why": "asked"}`, "", "", ""},
	{"all redriven", "all", "POST /v1/redrives", "RedriveAll", `{` + everyFilter + `, "cursor": "c", "dry_run": true, "expires_at": "2199-01-01T00:00:00Z"}`, "", "", ""},
	{"all of nothing", "all", "POST /v1/redrives", "RedriveAll", `{"filter": {}}`, "", notifier.CodeInvalid, "filter"},
	{"cancelled too late", "all", "DELETE /v1/notifications/{ntf}", "Cancel", "", `{"id": "{ntf}"}`, "", ""},
	{"cancelled by key", "all", "POST /v1/cancellations", "Cancel", `{"key": "a", "why": "returned"}`, "", "", ""},
	{"all cancelled", "notes", "POST /v1/cancellations", "CancelAll", `{` + everyFilter + `, "why": "returned"}`, "", "", ""},
	{"all cancelled, of other types", "notes", "POST /v1/cancellations", "CancelAll", `{"filter": {"type": "once"}}`, "", notifier.CodeForbidden, "type"},

	{"pause", "operate", "POST /v1/pauses", "Pause", `{"type": "once", "why": "closed"}`, "", "", ""},
	{"pause of nothing", "operate", "POST /v1/pauses", "Pause", `{"why": "closed"}`, "", notifier.CodeInvalid, "type"},
	{"pause of nobody", "operate", "POST /v1/pauses", "Pause", `{"tenant": "shpo"}`, "", notifier.CodeInvalid, "tenant"},
	{"long reason", "operate", "POST /v1/pauses", "Pause", `{"type": "once", "why": "` + strings.Repeat("x", 1025) + `"}`, "", notifier.CodeInvalid, "why"},
	{"pauses", "operate", "GET /v1/pauses", "ListPauses", "", `{}`, "", ""},
	{"resume", "operate", "DELETE /v1/pauses/{pau}?why=open", "Resume", "", `{"id": "{pau}", "why": "open"}`, "", ""},
	{"resume what is not there", "operate", "DELETE /v1/pauses/pau_x", "Resume", "", `{"id": "pau_x"}`, notifier.CodeNotFound, "id"},
	{"pauses that ended", "operate", "GET /v1/pauses?ended=true", "ListPauses", "", `{"ended": true}`, "", ""},

	{"suppress", "operate", "POST /v1/suppressions", "Suppress", `{"recipient": "u_9", "evidence": "a call"}`, "", "", ""},
	{"suppress an address", "operate", "POST /v1/suppressions", "Suppress", `{"address": "https://example.com/none", "channel": "webhook", "type": "note", "cause": "complaint"}`, "", "", ""},
	{"suppress a number with brackets", "operate", "POST /v1/suppressions", "Suppress", `{"address": "+1 (555) 555-0100"}`, "", "", ""},
	{"suppress nobody", "operate", "POST /v1/suppressions", "Suppress", `{}`, "", notifier.CodeInvalid, "address"},
	{"caps without a recipient", "all", "GET /v1/caps", "ListCaps", "", `{}`, notifier.CodeInvalid, "recipient"},
	{"caps of an unknown type", "all", "GET /v1/caps?recipient=u_1&type=x", "ListCaps", "", `{"recipient": "u_1", "type": "x"}`, notifier.CodeUnknownType, "type"},
	{"suppressions", "operate", "GET /v1/suppressions?limit=1", "ListSuppressions", "", `{"limit": 1}`, "", ""},
	{"too many suppressions", "operate", "GET /v1/suppressions?limit=501", "ListSuppressions", "", `{"limit": 501}`, notifier.CodeInvalid, "limit"},
	{"unsuppress", "operate", "DELETE /v1/suppressions/{sup}?why=asked", "Unsuppress", "", `{"id": "{sup}", "why": "asked"}`, "", ""},

	{"conflict of versions", "all", notes, "Send", note("note", "fail/version_conflict", ""), "", notifier.CodeVersionConflict, ""},
	{"wrong region", "all", notes, "Send", note("note", "fail/wrong_region", ""), "", notifier.CodeWrongRegion, ""},
	{"expired cursor", "all", notes, "Send", note("note", "fail/cursor_expired", ""), "", notifier.CodeCursorExpired, ""},
	{"too fast", "all", notes, "Send", note("note", "fail/rate_limited", ""), "", notifier.CodeRateLimited, ""},
	{"busy key", "all", notes, "Send", note("note", "fail/key_busy", ""), "", notifier.CodeKeyBusy, ""},
	{"unsupported field", "all", notes, "Send", note("note", "fail/unsupported_field", ""), "", notifier.CodeUnsupportedField, ""},
	{"no JSON", "all", notes, "Send", note("note", "fail/unsupported_media_type", ""), "", notifier.CodeUnsupportedMediaType, ""},
	{"overloaded", "all", notes, "Send", note("note", "fail/overloaded", ""), "", notifier.CodeOverloaded, ""},
	{"no ledger", "all", notes, "Send", note("note", "fail/ledger_unavailable", ""), "", notifier.CodeLedgerUnavailable, ""},
	{"a fault", "all", notes, "Send", note("note", "fail/internal", ""), "", notifier.CodeInternal, ""},
	{"a panic", "all", notes, "Send", note("note", "fail/panic", ""), "", notifier.CodeInternal, ""},
}

// statuses is what each status of HTTP is in gRPC.
var statuses = map[int]codes.Code{
	200: codes.OK, 202: codes.OK, 400: codes.InvalidArgument, 401: codes.Unauthenticated, 403: codes.PermissionDenied, 404: codes.NotFound,
	409: codes.FailedPrecondition, 410: codes.OutOfRange, 413: codes.InvalidArgument, 415: codes.Unimplemented, 421: codes.FailedPrecondition, 422: codes.AlreadyExists, 429: codes.ResourceExhausted, 500: codes.Internal, 503: codes.Unavailable,
}

// The same calls by both doors, each with an engine of its own, have the same results
// and the same errors, field by field.
func TestDoors_SayTheSame(t *testing.T) {
	t.Parallel()
	web, wire := newWorld(t), newWorld(t)
	seen := map[notifier.Code]bool{}
	for _, s := range steps {
		want, got := web.byHTTP(t, s), wire.byGRPC(t, s)
		if want.status != got.status {
			t.Errorf("%s: got %s, want %s: %v", s.name, got.status, want.status, got.fields)
		}
		if diff := cmp.Diff(want.fields, got.fields); diff != "" {
			t.Errorf("%s (-HTTP +gRPC):\n%s", s.name, diff)
		}
		if code, field := notifier.Code(got.fields["code"]), got.fields["field"]; code != s.code || field != s.field {
			t.Errorf("%s: got code %q, field %q, want %q, %q: %v", s.name, code, field, s.code, s.field, got.fields)
		}
		seen[s.code] = true
	}
	source, err := os.ReadFile("../../../error.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`Code = "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		if !seen[notifier.Code(m[1])] {
			t.Errorf("no call ends with %s; seen: %v", m[1], slices.Sorted(maps.Keys(seen)))
		}
	}
}

// Both doors ask for the same scope, and for an API key first.
func TestDoors_WhoMayCall(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	asked := map[string]bool{}
	for _, s := range steps {
		if asked[s.rpc] {
			continue
		}
		asked[s.rpc] = true
		for as, code := range map[string]notifier.Code{"": notifier.CodeUnauthenticated, "unknown": notifier.CodeUnauthenticated, "nothing": notifier.CodeForbidden} {
			s.as = as
			want, got := w.byHTTP(t, s), w.byGRPC(t, s)
			if diff := cmp.Diff(want.fields, got.fields); diff != "" || want.status != got.status || got.fields["code"] != string(code) {
				t.Errorf("%s as %q: got %s, want %s with %s (-HTTP +gRPC):\n%s", s.rpc, as, got.status, want.status, code, diff)
			}
		}
	}
	for _, m := range notifierv1.NotifierService_ServiceDesc.Methods {
		if !asked[m.MethodName] {
			t.Errorf("no step calls %s", m.MethodName)
		}
	}
}

// A copy of a request by the other door is the same request, and what is read of it is
// the same to the last digit and nanosecond.
func TestDoors_OneRequest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exact = true
	for i, body := range []string{note("numbers", "n", `, "wait": "30s"`), note("note", "a", `, "wait": "30s", "expires_at": "2199-01-01T00:00:00Z"`)} {
		s := step{as: "all", http: notes, rpc: "Send", body: body}
		first, copied := w.byHTTP, w.byGRPC
		if i == 1 {
			first, copied = copied, first
		}
		if got := first(t, s); got.fields["state"] != "sent" {
			t.Fatalf("got %v, want it sent", got.fields)
		}
		got := copied(t, s)
		if got.fields["replayed"] != "true" || got.fields["ignored[0]"] != "" && i == 0 {
			t.Errorf("got %v, want a copy of which nothing is ignored", got.fields)
		}
		read := step{as: "all", http: "GET /v1/notifications/" + got.fields["id"], rpc: "Get", in: `{"id": "` + got.fields["id"] + `"}`}
		if diff := cmp.Diff(w.byHTTP(t, read).fields, w.byGRPC(t, read).fields); diff != "" {
			t.Errorf("read (-HTTP +gRPC):\n%s", diff)
		}
	}
}
