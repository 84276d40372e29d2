package rpc_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func (s scriptedEngine) Replay(req notifier.Request, ifNew error) (notifier.Accepted, error) {
	if req.Key == "ledger-down" {
		return notifier.Accepted{}, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "injected failure"}
	}
	return s.engineBackend.Replay(req, ifNew)
}

// The server is in region eu, and the tenant's home region is us. Actions fail with wrong_region unless eu holds one of
// the tenant's notifications or the request names eu as its home.
func TestRegions_CallsOutsideTheHome(t *testing.T) {
	t.Parallel()
	const wrongRegion, notFound = notifier.CodeWrongRegion, notifier.CodeNotFound
	web, wire := newEngineHarness(t), newEngineHarness(t)
	expect := func(code notifier.Code, route, rpc, body, message string) map[string]string {
		t.Helper()
		s := step{as: "moved", http: route, rpc: rpc, body: body, in: message}
		want, got := web.callHTTP(t, s), wire.callGRPC(t, s)
		if diff := cmp.Diff(want.fields, got.fields); diff != "" || got.fields["code"] != string(code) {
			t.Errorf("%s %s: got %v, want code %q (-HTTP +gRPC):\n%s", route, body, got.fields, code, diff)
		}
		return got.fields
	}
	actions := func(home string, code, codeIfMissing notifier.Code) {
		t.Helper()
		field := `, "home": "` + home + `"}`
		expect(code, "POST /v1/erasures", "Forget", `{"recipient": "u_9"`+field, "")
		expect(code, "POST /v1/erasures", "Forget", `{"recipient": "u_9", "dry_run": true`+field, "")
		expect(code, "POST /v1/suppressions", "Suppress", `{"recipient": "u_9"`+field, "")
		expect(code, "POST /v1/cancellations", "CancelAll", `{`+everyFilter+field, "")
		expect(codeIfMissing, "POST /v1/cancellations", "Cancel", `{"key": "none"`+field, "")
		expect(codeIfMissing, "DELETE /v1/notifications/ntf_x?home="+home, "Cancel", "", `{"id": "ntf_x"`+field)
		expect(codeIfMissing, "DELETE /v1/suppressions/sup_x?home="+home, "Unsuppress", "", `{"id": "sup_x"`+field)
		imported := web.callHTTP(t, step{as: "moved", http: "POST /v1/suppression-imports", body: `{"addresses": ["ann@example.com"]` + field})
		if imported.fields["code"] != string(code) {
			t.Errorf("import with home %q: got %v, want code %q", home, imported.fields, code)
		}
	}
	actions("", wrongRegion, wrongRegion)
	actions("mars", notifier.CodeInvalid, notifier.CodeInvalid)
	actions("eu", "", notFound)
	actions("", wrongRegion, wrongRegion) // imported suppressions do not make eu a home
	expect("", "DELETE /v1/suppressions/{sup}", "Unsuppress", "", `{"id": "{sup}"}`)

	expect(wrongRegion, postNotification, "Send", sendRequestJSON("note", "old", ""), "")
	expect("", postNotification, "Send", sendRequestJSON("note", "old", `, "home": "eu", "wait": "30s"`), "")
	for _, home := range []string{"", `, "home": "us"`} {
		if got := expect("", postNotification, "Send", sendRequestJSON("note", "old", home), ""); got["replayed"] != "true" {
			t.Errorf("retry of a stored key: got %v, want a replay", got)
		}
	}
	expect(notifier.CodeKeyReused, postNotification, "Send", strings.Replace(sendRequestJSON("note", "old", ""), "u_1", "u_2", 1), "")
	expect(wrongRegion, postNotification, "Send", sendRequestJSON("note", "new", ""), "")
	expect(notifier.CodeLedgerUnavailable, postNotification, "Send", sendRequestJSON("note", "ledger-down", ""), "")
	actions("", "", notFound)
	actions("us", wrongRegion, wrongRegion)
	expect("", "POST /v1/cancellations", "Cancel", `{"key": "old", "home": "us"}`, "")
}
