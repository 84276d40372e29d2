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

// step is a call that is made over both APIs. The placeholders {ntf}, {dlv}, {pau} and {sup} expand
// to the last ID of that kind in a response.
type step struct {
	name string
	// as is the name of the API key.
	as string
	// http is the HTTP method and path, and rpc is the gRPC method.
	http, rpc string
	// body is the HTTP body, and in is the gRPC request as JSON. If in is empty, it is derived from
	// body. A "wait" field in body becomes the Prefer header over HTTP.
	body, in string
	// code and field describe the expected error, if any.
	code  notifier.Code
	field string
}

const postNotification = "POST /v1/notifications"

// sendRequestJSON returns a send request. more holds additional fields, each preceded by a comma.
func sendRequestJSON(typ, key, more string) string {
	return `{"type": "` + typ + `", "recipient": "u_1", "key": "` + key + `", "data": {"text": "hello"}, "to": {"webhook": [{"url": "https://example.com/` + key + `"}]}` + more + `}`
}

const (
	mailRequestJSON = `{"type": "mail", "recipient": "u_1", "key": "m", "to": {"email": [{"address": "a@example.com"}]}, "wait": "30s"}`
	getUsage        = "GET /v1/usage?since=2000-01-01T00:00:00Z&until=2199-01-01T00:00:00Z"
	usageRange      = `"since": "2000-01-01T00:00:00Z", "until": "2199-01-01T00:00:00Z"`
)

const everyFilter = `"filter": {"type": "note", "channel": "webhook", "account": "out", "state": "unknown", "reason": "reply_lost", "recipient": "u_1",
	"address": "https://example.com/a", "since": "2026-01-01T00:00:00Z", "until": "2026-02-01T00:00:00.5Z", "ended_until": "2026-03-01T00:00:00Z"}`

var steps = []step{
	{"send", "all", postNotification, "Send", sendRequestJSON("note", "a", `, "wait": "30s"`), "", "", ""},
	{"again", "all", postNotification, "Send", sendRequestJSON("note", "a", ""), "", "", ""},
	{"replay with another address", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "a", `, "locale": "fr"`), "example.com", "example.org", 1), "", "", ""},
	{"digits are kept", "all", postNotification, "Send", sendRequestJSON("numbers", "n", `, "wait": "30s"`), "", "", ""},
	{"another recipient", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "a", ""), "u_1", "u_2", 1), "", notifier.CodeKeyReused, "key"},
	{"unused channel", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "b", `, "wait": "30s"`), `"to": {`, `"to": {"email": [{"address": "a@example.com"}], `, 1), "", "", ""},
	{"later", "all", postNotification, "Send", sendRequestJSON("note", "later", `, "send_at": "2199-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "send_at"},
	{"created too long ago", "all", postNotification, "Send", sendRequestJSON("note", "late", `, "created_at": "2001-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "created_at"},
	{"send_at in year 1", "all", postNotification, "Send", sendRequestJSON("note", "later", `, "send_at": "0001-01-01T00:00:00Z"`), "", notifier.CodeInvalid, "send_at"},
	{"by id", "all", "GET /v1/notifications/{ntf}", "Get", "", `{"id": "{ntf}"}`, "", ""},
	{"by the id of a delivery", "all", "GET /v1/notifications/{dlv}", "Get", "", `{"id": "{dlv}"}`, "", ""},
	{"cancelled by the id of a delivery", "all", "DELETE /v1/notifications/{dlv}", "Cancel", "", `{"id": "{dlv}"}`, notifier.CodeNotFound, "id"},
	{"by key", "all", "GET /v1/notifications?key=a", "Get", "", `{"key": "a"}`, "", ""},
	{"no such id", "all", "GET /v1/notifications/ntf_x", "Get", "", `{"id": "ntf_x"}`, notifier.CodeNotFound, "id"},
	{"of another tenant", "other", "GET /v1/notifications/{ntf}", "Get", "", `{"id": "{ntf}"}`, notifier.CodeNotFound, "id"},

	{"search", "all", "GET /v1/notifications?recipient=u_1&channel=webhook&limit=2", "List", "", `{"recipient": "u_1", "channel": "webhook", "limit": 2}`, "", ""},
	{"search, next page", "all", "GET /v1/notifications?type=note&limit=1&cursor={ntf}", "List", "", `{"type": "note", "limit": 1, "cursor": "{ntf}"}`, "", ""},
	{"search for an account", "all", "GET /v1/notifications?account=nobody", "List", "", `{"account": "nobody"}`, "", ""},
	{"search for an unknown state", "all", "GET /v1/notifications?state=done", "List", "", `{"state": "done"}`, notifier.CodeInvalid, "state"},
	{"search an empty time range", "all", "GET /v1/notifications?since=2026-02-01T00:00:00Z&until=2026-01-01T00:00:00Z", "List", "",
		`{"since": "2026-02-01T00:00:00Z", "until": "2026-01-01T00:00:00Z"}`, notifier.CodeInvalid, "until"},

	{"no key", "all", postNotification, "Send", sendRequestJSON("note", "", ""), "", notifier.CodeKeyRequired, "key"},
	{"a bad key", "all", postNotification, "Send", sendRequestJSON("note", "é", ""), "", notifier.CodeInvalid, "key"},
	{"no type", "all", postNotification, "Send", sendRequestJSON("", "x", ""), "", notifier.CodeInvalid, "type"},
	{"unknown type", "all", postNotification, "Send", sendRequestJSON("nobody", "x", ""), "", notifier.CodeUnknownType, "type"},
	{"unknown variable", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"text"`, `"txet": 1, "text"`, 1), "", notifier.CodeUnknownField, "data.txet"},
	{"missing variable", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"text": "hello"`, "", 1), "", notifier.CodeDataMissing, "data.text"},
	{"invalid variable", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"hello"`, `[1, 1e999]`, 1), "", notifier.CodeInvalid, "data.text[1]"},
	{"deep data", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"hello"`, strings.Repeat("[", 40)+strings.Repeat("]", 40), 1), "", notifier.CodeInvalid, "data.text" + strings.Repeat("[0]", 30)},
	{"many items", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"hello"`, "[0"+strings.Repeat(",0", 1000)+"]", 1), "", notifier.CodeInvalid, "data.text[1000]"},
	{"duplicate variable", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"hello"`, `"hello", "text": ""`, 1), "", notifier.CodeInvalid, "data.text"},
	{"registered_at in year 1", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"webhook"`, `"apns": [{"token": "ab", "registered_at": "0001-01-01T00:00:00Z"}], "webhook"`, 1), "",
		notifier.CodeInvalid, "to.apns[0].registered_at"},
	{"entity without version", "all", postNotification, "Send", sendRequestJSON("note", "x", `, "entity": "order-42"`), "", notifier.CodeInvalid, "version"},
	{"unknown time zone", "all", postNotification, "Send", sendRequestJSON("quiet", "x", `, "time_zone": "Paris"`), "", notifier.CodeInvalid, "time_zone"},
	{"template", "all", postNotification, "Send", sendRequestJSON("broken", "x", ""), "", notifier.CodeTemplateFailed, "templates/broken/webhook.yaml: body.text"},
	{"no usable address", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), `"webhook": [{"url"`, `"email": [{"address"`, 1), "", notifier.CodeNoAddress, "to"},
	{"bad address", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), "https://", "ftp://", 1), "", notifier.CodeInvalid, "to.webhook[0].url"},
	{"large content", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), "hello", strings.Repeat("x", 60<<10), 1), "", notifier.CodePayloadTooLarge, "templates/note/webhook.yaml"},
	{"large request", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "x", ""), "hello", strings.Repeat("x", 300<<10), 1), "", notifier.CodeRequestTooLarge, "body"},
	{"empty and invalid addresses", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "odd", `, "locale": "fr_CA", "wait": "30s"`), `[{"url"`, `[{"url": ""}, {"url": "nonsense"}, {"url"`, 1), "", "", ""},
	{"two spellings of one address", "all", postNotification, "Send", strings.Replace(sendRequestJSON("note", "twice", `, "wait": "30s"`), `[{"url"`, `[{"url": " https://example.com/twice", "secret": "default"}, {"url"`, 1), "", "", ""},

	{"no API key", "", postNotification, "Send", sendRequestJSON("note", "x", ""), "", notifier.CodeUnauthenticated, "Authorization"},
	{"scope", "operate", postNotification, "Send", sendRequestJSON("note", "x", ""), "", notifier.CodeForbidden, "Authorization"},
	{"type of the key", "notes", postNotification, "Send", sendRequestJSON("once", "x", ""), "", notifier.CodeForbidden, "type"},

	{"unknown", "all", postNotification, "Send", sendRequestJSON("once", "unknown", `, "wait": "30s"`), "", "", ""},
	{"redriven too soon", "all", "POST /v1/deliveries/{dlv}/redrive", "Redrive", `{}`, `{"id": "{dlv}"}`, notifier.CodeStateConflict, ""},
	{"resolved without sent", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{}`, `{"id": "{dlv}"}`, notifier.CodeInvalid, "sent"},
	{"resolved", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{"sent": false, "force": true, "why": "asked"}`, `{"id": "{dlv}", "sent": false, "force": true, "why": "asked"}`, "", ""},
	{"resolved again", "all", "POST /v1/deliveries/{dlv}/resolve", "Resolve", `{"sent": false, "force": true}`, `{"id": "{dlv}", "sent": false, "force": true}`, "", ""},
	{"would be redriven", "all", "POST /v1/deliveries/{dlv}/redrive", "Redrive", `{"dry_run": true}`, `{"id": "{dlv}", "dry_run": true}`, "", ""},
	{"no such delivery", "all", "POST /v1/deliveries/dlv_x/redrive", "Redrive", `{}`, `{"id": "dlv_x"}`, notifier.CodeNotFound, "id"},
	{"all resolved", "all", "POST /v1/resolutions", "ResolveAll", `{` + everyFilter + `, "sent": false, "redrive": true, "expires_at": "2199-01-01T00:00:00Z", "force": true, "why": "asked"}`, "", "", ""},
	{"all redriven", "all", "POST /v1/redrives", "RedriveAll", `{` + everyFilter + `, "cursor": "c", "dry_run": true, "expires_at": "2199-01-01T00:00:00Z"}`, "", "", ""},
	{"all recipients cancelled, unconfirmed", "all", "POST /v1/cancellations", "CancelAll", `{"filter": {"type": "note"}}`, "", notifier.CodeInvalid, "everyone"},
	{"all recipients resolved, unconfirmed", "all", "POST /v1/resolutions", "ResolveAll", `{"filter": {"type": "note"}, "sent": true}`, "", notifier.CodeInvalid, "everyone"},
	{"all recipients redriven, unconfirmed", "all", "POST /v1/redrives", "RedriveAll", `{"filter": {"type": "note"}, "dry_run": true}`, "", notifier.CodeInvalid, "everyone"},
	{"all recipients cancelled", "all", "POST /v1/cancellations", "CancelAll", `{"filter": {"type": "note"}, "everyone": true}`, "", "", ""},
	{"all recipients resolved", "all", "POST /v1/resolutions", "ResolveAll", `{"filter": {"since": "2026-01-01T00:00:00Z"}, "everyone": true, "sent": false, "redrive": true}`, "", "", ""},
	{"all recipients redriven", "all", "POST /v1/redrives", "RedriveAll", `{"filter": {"since": "2026-01-01T00:00:00Z"}, "everyone": true}`, "", "", ""},
	{"empty filter", "all", "POST /v1/redrives", "RedriveAll", `{"filter": {}}`, "", notifier.CodeInvalid, "filter"},
	{"cancelled too late", "all", "DELETE /v1/notifications/{ntf}", "Cancel", "", `{"id": "{ntf}"}`, "", ""},
	{"cancelled by key", "all", "POST /v1/cancellations", "Cancel", `{"key": "a", "why": "returned"}`, "", "", ""},
	{"all cancelled", "notes", "POST /v1/cancellations", "CancelAll", `{` + everyFilter + `, "why": "returned"}`, "", "", ""},
	{"all cancelled, of the key's types", "notes", "POST /v1/cancellations", "CancelAll", `{"filter": {"recipient": "u_1"}}`, "", "", ""},
	{"cancel for an empty recipient", "all", "POST /v1/cancellations", "CancelAll", `{"filter": {"recipient": "", "address": "a"}}`, "", notifier.CodeInvalid, "filter.recipient"},
	{"resolve for an empty address", "all", "POST /v1/resolutions", "ResolveAll", `{"filter": {"recipient": "u_1", "address": ""}, "sent": true}`, "", notifier.CodeInvalid, "filter.address"},
	{"redrive for an empty fan-out", "all", "POST /v1/redrives", "RedriveAll", `{"filter": {"recipient": "u_1", "fanout": ""}}`, "", notifier.CodeInvalid, "filter.fanout"},
	{"search for an empty recipient", "all", "GET /v1/notifications?recipient=", "List", "", `{"recipient": ""}`, notifier.CodeInvalid, "recipient"},
	{"search for an empty address", "all", "GET /v1/notifications?address=", "List", "", `{"address": ""}`, notifier.CodeInvalid, "address"},
	{"suppressions of an empty recipient", "all", "GET /v1/suppressions?recipient=", "ListSuppressions", "", `{"recipient": ""}`, notifier.CodeInvalid, "recipient"},
	{"suppressions of an empty address", "all", "GET /v1/suppressions?address=", "ListSuppressions", "", `{"address": ""}`, notifier.CodeInvalid, "address"},
	{"caps of an empty recipient", "all", "GET /v1/caps?recipient=", "ListCaps", "", `{"recipient": ""}`, notifier.CodeInvalid, "recipient"},
	{"all cancelled, of other types", "notes", "POST /v1/cancellations", "CancelAll", `{"filter": {"type": "once"}}`, "", notifier.CodeForbidden, "type"},

	{"email", "all", postNotification, "Send", mailRequestJSON, "", "", ""},
	{"usage", "all", getUsage, "GetUsage", "", `{` + usageRange + `}`, "", ""},
	{"usage of one tenant", "all", getUsage + "&tenant=bank&cursor=1", "GetUsage", "", `{` + usageRange + `, "tenant": "bank", "cursor": "1"}`, "", ""},
	{"usage with a bad cursor", "all", getUsage + "&cursor=x", "GetUsage", "", `{` + usageRange + `, "cursor": "x"}`, notifier.CodeInvalid, "cursor"},
	{"usage without a range", "all", "GET /v1/usage", "GetUsage", "", `{}`, notifier.CodeInvalid, "since"},
	{"search for possible losses", "all", "GET /v1/notifications?possibly=lost", "List", "", `{"possibly": "lost"}`, "", ""},
	{"search for an unknown possibility", "all", "GET /v1/notifications?possibly=twice", "List", "", `{"possibly": "twice"}`, notifier.CodeInvalid, "possibly"},
	{"search for several states", "all", "GET /v1/notifications?state=unknown,dead", "List", "", `{"state": "unknown,dead"}`, "", ""},
	{"search for an empty state", "all", "GET /v1/notifications?state=sent,", "List", "", `{"state": "sent,"}`, notifier.CodeInvalid, "state"},
	{"the email again", "all", postNotification, "Send", mailRequestJSON, "", "", ""},
	{"resent without a key", "all", "POST /v1/deliveries/{dlv}/resend", "Resend", `{}`, `{"id": "{dlv}"}`, notifier.CodeKeyRequired, "key"},
	{"would be resent", "all", "POST /v1/deliveries/{dlv}/resend", "Resend", `{"dry_run": true}`, `{"id": "{dlv}", "dry_run": true}`, "", ""},

	{"pause", "operate", "POST /v1/pauses", "Pause", `{"type": "once", "why": "closed"}`, "", "", ""},
	{"empty pause", "operate", "POST /v1/pauses", "Pause", `{"why": "closed"}`, "", notifier.CodeInvalid, "type"},
	{"pause of an unknown tenant", "operate", "POST /v1/pauses", "Pause", `{"tenant": "shpo"}`, "", notifier.CodeInvalid, "tenant"},
	{"long reason", "operate", "POST /v1/pauses", "Pause", `{"type": "once", "why": "` + strings.Repeat("x", 1025) + `"}`, "", notifier.CodeInvalid, "why"},
	{"pauses", "operate", "GET /v1/pauses", "ListPauses", "", `{}`, "", ""},
	{"resume", "operate", "DELETE /v1/pauses/{pau}?why=open", "Resume", "", `{"id": "{pau}", "why": "open"}`, "", ""},
	{"resume an unknown pause", "operate", "DELETE /v1/pauses/pau_x", "Resume", "", `{"id": "pau_x"}`, notifier.CodeNotFound, "id"},
	{"pauses that ended", "operate", "GET /v1/pauses?ended=true", "ListPauses", "", `{"ended": true}`, "", ""},

	{"suppress", "operate", "POST /v1/suppressions", "Suppress", `{"recipient": "u_9", "evidence": "a call"}`, "", "", ""},
	{"suppress an address", "operate", "POST /v1/suppressions", "Suppress", `{"address": "https://example.com/none", "channel": "webhook", "type": "note", "cause": "complaint"}`, "", "", ""},
	{"suppress a number with brackets", "operate", "POST /v1/suppressions", "Suppress", `{"address": "+1 (555) 555-0100"}`, "", "", ""},
	{"empty suppression", "operate", "POST /v1/suppressions", "Suppress", `{}`, "", notifier.CodeInvalid, "address"},
	{"caps without a recipient", "all", "GET /v1/caps", "ListCaps", "", `{}`, "", ""},
	{"caps of a blank recipient", "all", "GET /v1/caps?recipient=%20", "ListCaps", "", `{"recipient": " "}`, notifier.CodeInvalid, "recipient"},
	{"caps of an unknown type", "all", "GET /v1/caps?recipient=u_1&type=x", "ListCaps", "", `{"recipient": "u_1", "type": "x"}`, notifier.CodeUnknownType, "type"},
	{"suppressions", "operate", "GET /v1/suppressions?limit=1", "ListSuppressions", "", `{"limit": 1}`, "", ""},
	{"too many suppressions", "operate", "GET /v1/suppressions?limit=501", "ListSuppressions", "", `{"limit": 501}`, notifier.CodeInvalid, "limit"},
	{"unsuppress", "operate", "DELETE /v1/suppressions/{sup}?why=asked", "Unsuppress", "", `{"id": "{sup}", "why": "asked"}`, "", ""},

	{"conflict of versions", "all", postNotification, "Send", sendRequestJSON("note", "fail/version_conflict", ""), "", notifier.CodeVersionConflict, ""},
	{"wrong region", "all", postNotification, "Send", sendRequestJSON("note", "fail/wrong_region", ""), "", notifier.CodeWrongRegion, ""},
	{"expired cursor", "all", postNotification, "Send", sendRequestJSON("note", "fail/cursor_expired", ""), "", notifier.CodeCursorExpired, ""},
	{"too fast", "all", postNotification, "Send", sendRequestJSON("note", "fail/rate_limited", ""), "", notifier.CodeRateLimited, ""},
	{"busy key", "all", postNotification, "Send", sendRequestJSON("note", "fail/key_busy", ""), "", notifier.CodeKeyBusy, ""},
	{"unsupported field", "all", postNotification, "Send", sendRequestJSON("note", "fail/unsupported_field", ""), "", notifier.CodeUnsupportedField, ""},
	{"no JSON", "all", postNotification, "Send", sendRequestJSON("note", "fail/unsupported_media_type", ""), "", notifier.CodeUnsupportedMediaType, ""},
	{"overloaded", "all", postNotification, "Send", sendRequestJSON("note", "fail/overloaded", ""), "", notifier.CodeOverloaded, ""},
	{"no ledger", "all", postNotification, "Send", sendRequestJSON("note", "fail/ledger_unavailable", ""), "", notifier.CodeLedgerUnavailable, ""},
	{"injected failure", "all", postNotification, "Send", sendRequestJSON("note", "fail/internal", ""), "", notifier.CodeInternal, ""},
	{"a panic", "all", postNotification, "Send", sendRequestJSON("note", "fail/panic", ""), "", notifier.CodeInternal, ""},
}

// grpcCodes maps HTTP statuses to gRPC codes.
var grpcCodes = map[int]codes.Code{
	200: codes.OK, 202: codes.OK, 400: codes.InvalidArgument, 401: codes.Unauthenticated, 403: codes.PermissionDenied, 404: codes.NotFound,
	409: codes.FailedPrecondition, 410: codes.OutOfRange, 413: codes.InvalidArgument, 415: codes.Unimplemented, 421: codes.FailedPrecondition, 422: codes.AlreadyExists, 429: codes.ResourceExhausted, 500: codes.Internal, 503: codes.Unavailable,
}

// The same calls have the same results and errors over both APIs. Each API has its own engine.
func TestParity_ResultsAndErrors(t *testing.T) {
	t.Parallel()
	web, wire := newEngineHarness(t), newEngineHarness(t)
	seen := map[notifier.Code]bool{}
	for _, s := range steps {
		want, got := web.callHTTP(t, s), wire.callGRPC(t, s)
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

// Both APIs require an API key with the same scope.
func TestParity_Scopes(t *testing.T) {
	t.Parallel()
	w := newEngineHarness(t)
	called := map[string]bool{}
	for _, s := range steps {
		if called[s.rpc] {
			continue
		}
		called[s.rpc] = true
		for as, code := range map[string]notifier.Code{"": notifier.CodeUnauthenticated, "unknown": notifier.CodeUnauthenticated, "nothing": notifier.CodeForbidden} {
			s.as = as
			want, got := w.callHTTP(t, s), w.callGRPC(t, s)
			if diff := cmp.Diff(want.fields, got.fields); diff != "" || want.status != got.status || got.fields["code"] != string(code) {
				t.Errorf("%s as %q: got %s, want %s with %s (-HTTP +gRPC):\n%s", s.rpc, as, got.status, want.status, code, diff)
			}
		}
	}
	for _, m := range notifierv1.NotifierService_ServiceDesc.Methods {
		if !called[m.MethodName] {
			t.Errorf("no step calls %s", m.MethodName)
		}
	}
}

// A retry over the other API is a replay, and both APIs return identical numbers and times.
func TestParity_ReplayAcrossAPIs(t *testing.T) {
	t.Parallel()
	w := newEngineHarness(t)
	w.exact = true
	for i, body := range []string{sendRequestJSON("numbers", "n", `, "wait": "30s"`), sendRequestJSON("note", "a", `, "wait": "30s", "expires_at": "2199-01-01T00:00:00Z"`)} {
		s := step{as: "all", http: postNotification, rpc: "Send", body: body}
		first, copied := w.callHTTP, w.callGRPC
		if i == 1 {
			first, copied = copied, first
		}
		if got := first(t, s); got.fields["state"] != "sent" {
			t.Fatalf("got %v, want it sent", got.fields)
		}
		got := copied(t, s)
		if got.fields["replayed"] != "true" || got.fields["ignored[0]"] != "" && i == 0 {
			t.Errorf("got %v, want a replay with nothing ignored", got.fields)
		}
		read := step{as: "all", http: "GET /v1/notifications/" + got.fields["id"], rpc: "Get", in: `{"id": "` + got.fields["id"] + `"}`}
		if diff := cmp.Diff(w.callHTTP(t, read).fields, w.callGRPC(t, read).fields); diff != "" {
			t.Errorf("read (-HTTP +gRPC):\n%s", diff)
		}
	}
}

// A resend that is retried over the other API is a replay, unless its address differs.
func TestParity_ResendAcrossAPIs(t *testing.T) {
	t.Parallel()
	w := newEngineHarness(t)
	w.exact = true
	id := w.callHTTP(t, step{as: "all", http: postNotification, body: mailRequestJSON}).fields["deliveries[0].id"]
	resend := func(address string) step {
		fields := `"key": "t", "why": "w", "address": "` + address + `"}`
		return step{as: "all", http: "POST /v1/deliveries/" + id + "/resend", rpc: "Resend", body: "{" + fields, in: `{"id": "` + id + `", ` + fields}
	}
	first, again := w.callGRPC(t, resend("b@example.com")).fields, w.callHTTP(t, resend("b@example.com")).fields
	if first["resend_of"] != id || again["resend_of"] != id || again["id"] != first["id"] || first["replayed"] != "" || again["replayed"] != "true" {
		t.Errorf("got %v and then %v, want a resend of %s and its replay", first, again, id)
	}
	if got := w.callGRPC(t, resend("c@example.com")).fields; got["code"] != string(notifier.CodeKeyReused) || got["differs"] != "address" {
		t.Errorf("another address: got %v, want key_reused", got)
	}
}
