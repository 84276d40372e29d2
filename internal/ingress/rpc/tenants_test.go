package rpc_test

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// lookupByKey is the HTTP call that returns an empty list where the equivalent RPC returns NotFound.
const lookupByKey = "GET /v1/notifications?key={key}"

// crossTenantSteps are the calls that select stored objects by ID, key or filter.
var crossTenantSteps = []step{
	{http: "GET /v1/notifications/{ntf}", rpc: "Get", in: `{"id": "{ntf}"}`, field: "id"},
	{http: lookupByKey, rpc: "Get", in: `{"key": "{key}"}`, field: "key"},
	{http: "DELETE /v1/notifications/{ntf}?why=w", rpc: "Cancel", in: `{"id": "{ntf}", "why": "w"}`, field: "id"},
	{http: "DELETE /v1/notifications/{ntf}?dry_run=true", rpc: "Cancel", in: `{"id": "{ntf}", "dry_run": true}`, field: "id"},
	{http: "POST /v1/cancellations", rpc: "Cancel", body: `{"key": "{key}"}`, field: "id"},
	{http: "POST /v1/cancellations", rpc: "Cancel", body: `{"key": "{key}", "dry_run": true}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/resolve", rpc: "Resolve", body: `{"sent": false, "force": true}`, in: `{"id": "{dlv}", "sent": false, "force": true}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/resolve", rpc: "Resolve", body: `{"sent": true, "dry_run": true}`, in: `{"id": "{dlv}", "sent": true, "dry_run": true}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/redrive", rpc: "Redrive", body: `{}`, in: `{"id": "{dlv}"}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/redrive", rpc: "Redrive", body: `{"dry_run": true}`, in: `{"id": "{dlv}", "dry_run": true}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/resend", rpc: "Resend", body: `{"key": "t"}`, in: `{"id": "{dlv}", "key": "t"}`, field: "id"},
	{http: "POST /v1/deliveries/{dlv}/resend", rpc: "Resend", body: `{"dry_run": true}`, in: `{"id": "{dlv}", "dry_run": true}`, field: "id"},
	{http: "DELETE /v1/suppressions/{sup}", rpc: "Unsuppress", in: `{"id": "{sup}"}`, field: "id"},

	{http: "GET /v1/notifications?since=2026-01-01T00:00:00Z&recipient={recipient}", rpc: "List", in: `{"since": "2026-01-01T00:00:00Z", "recipient": "{recipient}"}`},
	{http: "GET /v1/notifications?since=2026-01-01T00:00:00Z&channel=webhook&address=https://example.com/{key}", rpc: "List",
		in: `{"since": "2026-01-01T00:00:00Z", "channel": "webhook", "address": "https://example.com/{key}"}`},
	{http: "GET /v1/notifications?since=2026-01-01T00:00:00Z&cursor={ntf}", rpc: "List", in: `{"since": "2026-01-01T00:00:00Z", "cursor": "{ntf}"}`},
	// "list -csv" exports the results of such searches.
	{http: "GET /v1/notifications?since=2026-01-01T00:00:00Z&state=unknown,dead&recipient={recipient}", rpc: "List",
		in: `{"since": "2026-01-01T00:00:00Z", "state": "unknown,dead", "recipient": "{recipient}"}`},
	{http: "GET /v1/notifications?since=2026-01-01T00:00:00Z&state=sent,unknown&address=https://example.com/{key}", rpc: "List",
		in: `{"since": "2026-01-01T00:00:00Z", "state": "sent,unknown", "address": "https://example.com/{key}"}`},
	{http: "GET /v1/suppressions?recipient={recipient}", rpc: "ListSuppressions", in: `{"recipient": "{recipient}"}`},
	{http: "GET /v1/suppressions?cursor={sup}", rpc: "ListSuppressions", in: `{"cursor": "{sup}"}`},
	{http: "POST /v1/cancellations", rpc: "CancelAll", body: `{"filter": {"recipient": "{recipient}"}}`},
	{http: "POST /v1/resolutions", rpc: "ResolveAll", body: `{"filter": {"recipient": "{recipient}"}, "sent": false, "force": true, "redrive": true}`},
	{http: "POST /v1/redrives", rpc: "RedriveAll", body: `{"filter": {"recipient": "{recipient}"}}`},
	{http: "POST /v1/redrives", rpc: "RedriveAll", body: `{"filter": {"recipient": "{recipient}"}, "cursor": "0.{ntf}", "dry_run": true}`},
}

// A request for another tenant's object gets the same response as one for an object that does not
// exist, byte for byte apart from the ID.
func TestTenants_OtherTenantsObjectsAreNotFound(t *testing.T) {
	t.Parallel()
	w := newHarness(t, newEngine(t))
	for _, s := range []step{
		{as: "all", http: postNotification, rpc: "Send", body: sendRequestJSON("once", "unknown", `, "wait": "30s"`)},
		{as: "all", http: "POST /v1/suppressions", rpc: "Suppress", body: `{"recipient": "u_1"}`},
	} {
		if got := w.callHTTP(t, s); got.status != codes.OK.String() {
			t.Fatalf("%s: got %v", s.http, got)
		}
	}
	existing := map[string]string{"key": "unknown", "recipient": "u_1"}
	missing := map[string]string{"key": "unheard", "recipient": "u_2"}
	for kind, id := range w.ids {
		existing[kind], missing[kind] = id, nonexistentIDLike(id)
	}
	for _, s := range crossTenantSteps {
		s.as = "other"
		for api, call := range map[string]func(*testing.T, step) (codes.Code, string){"HTTP": w.callHTTPRaw, "gRPC": w.callGRPCRaw} {
			w.ids = existing
			code, got := call(t, s)
			w.ids = missing
			_, want := call(t, s)
			if got != want {
				t.Errorf("%s, %s %s %s: another tenant's object:\n%s\nmissing object:\n%s", api, s.http, s.body, s.in, got, want)
			}
			none := codes.OK
			if s.field != "" && (s.http != lookupByKey || api == "gRPC") {
				none = codes.NotFound
			}
			if code != none {
				t.Errorf("%s, %s %s: got %v, want %v: %s", api, s.http, s.in, code, none, got)
			}
		}
	}
	w.ids = existing
	read := step{as: "all", http: "GET /v1/notifications/{ntf}", rpc: "Get", in: `{"id": "{ntf}"}`}
	if got := w.callGRPC(t, read); got.fields["state"] != "unknown" || got.fields["deliveries[0].acts[0].act"] != "" {
		t.Errorf("afterwards: got %v, want it as it was", got.fields)
	}
}

// Only an API key that may read the metrics sees the usage of other tenants.
func TestTenants_Usage(t *testing.T) {
	t.Parallel()
	w := newHarness(t, newEngine(t))
	for _, s := range []step{{as: "all", body: mailRequestJSON}, {as: "all", body: sendRequestJSON("note", "a", `, "wait": "30s"`)}, {as: "other", body: mailRequestJSON}} {
		s.http = postNotification
		if got := w.callHTTP(t, s); got.fields["state"] != "sent" {
			t.Fatalf("got %v, want it sent", got.fields)
		}
	}
	for _, tc := range []struct{ as, tenant, want string }{
		{"metrics", "", "bank/mail shop/mail shop/note "}, {"operate", "", "bank/mail shop/mail shop/note "}, {"metrics", "bank", "bank/mail "},
		{"reader", "", "bank/mail "}, {"confined", "", "bank/mail "}, {"mail-reader", "", "shop/mail "},
		{"reader", "shop", "forbidden"}, {"confined", "shop", "forbidden"}, {"notes", "", "forbidden"},
	} {
		s := step{as: tc.as, http: getUsage + "&tenant=" + tc.tenant, rpc: "GetUsage", in: `{` + usageRange + `, "tenant": "` + tc.tenant + `"}`}
		for _, response := range []response{w.callHTTP(t, s), w.callGRPC(t, s)} {
			got := response.fields["code"]
			for i := 0; response.fields[fmt.Sprintf("usage[%d].tenant", i)] != ""; i++ {
				got += response.fields[fmt.Sprintf("usage[%d].tenant", i)] + "/" + response.fields[fmt.Sprintf("usage[%d].type", i)] + " "
			}
			if got != tc.want {
				t.Errorf("as %s for the tenant %q: got %q, want %q", tc.as, tc.tenant, got, tc.want)
			}
		}
	}
}

// Two tenants can use the same idempotency key.
func TestTenants_SeparateIdempotencyKeys(t *testing.T) {
	t.Parallel()
	w := newHarness(t, newEngine(t))
	seen := map[string]bool{}
	for as, call := range map[string]func(*testing.T, step) response{"all": w.callHTTP, "other": w.callGRPC} {
		got := call(t, step{as: as, http: postNotification, rpc: "Send", body: strings.Replace(sendRequestJSON("note", "a", ""), "hello", as, 1)})
		if got.status != codes.OK.String() || got.fields["replayed"] != "" || got.fields["ignored[0]"] != "" {
			t.Errorf("as %s: got %v, want a new notification", as, got)
		}
		seen[w.ids["ntf"]] = true
	}
	if len(seen) != 2 {
		t.Errorf("got the ids %v, want two", seen)
	}
}

// nonexistentIDLike returns a well-formed ID that does not exist.
func nonexistentIDLike(id string) string {
	b := []byte(id)
	if at := len(b) - 8; b[at] == '0' {
		b[at] = '1'
	} else {
		b[at] = '0'
	}
	return string(b)
}

// restorePlaceholders reverses expandPlaceholders.
func (w *harness) restorePlaceholders(text string) string {
	for name, value := range w.ids {
		text = strings.ReplaceAll(text, value, "{"+name+"}")
	}
	return text
}

// callHTTPRaw returns a step's complete HTTP response, including headers.
func (w *harness) callHTTPRaw(_ *testing.T, s step) (codes.Code, string) {
	method, path, _ := strings.Cut(w.expandPlaceholders(s.http), " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(w.expandPlaceholders(s.body)))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer nk_"+s.as)
	got := httptest.NewRecorder()
	w.http.ServeHTTP(got, r)
	var all bytes.Buffer
	_ = got.Result().Write(&all) // cannot fail
	return grpcCodes[got.Code], w.restorePlaceholders(all.String())
}

// callGRPCRaw returns a step's complete gRPC response: message, status, headers and trailers.
func (w *harness) callGRPCRaw(t *testing.T, s step) (codes.Code, string) {
	t.Helper()
	req, got := w.newMessages(t, s)
	var before, after metadata.MD
	err := w.conn.Invoke(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer nk_"+s.as), "/"+s.serviceName()+"/"+s.rpc, req, got,
		grpc.Header(&before), grpc.Trailer(&after))
	result := status.Convert(err)
	parts := [][]byte{[]byte(fmt.Sprint(before, after))}
	for _, part := range []proto.Message{got, result.Proto()} {
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(part)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, b)
	}
	return result.Code(), w.restorePlaceholders(string(slices.Concat(parts...)))
}
