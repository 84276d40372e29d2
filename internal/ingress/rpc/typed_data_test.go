package rpc_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestSend_AppliesThePolicysRequirements(t *testing.T) {
	t.Parallel()
	const entity = `, "entity": "order-1", "version": 1`
	request := func(value, more string) string {
		return strings.Replace(sendRequestJSON("typed", "k", more), `"hello"`, value, 1)
	}
	web, wire := newEngineHarness(t), newEngineHarness(t)
	for _, s := range []step{
		{name: "string for a number", body: request(`"5"`, entity), code: notifier.CodeInvalid, field: "data.text"},
		{name: "no entity", body: request("5", ""), code: notifier.CodeInvalid, field: "entity"},
		{name: "valid", body: request("5", entity)},
	} {
		s.as, s.http, s.rpc = "all", postNotification, "Send"
		for protocol, got := range map[string]response{"HTTP": web.callHTTP(t, s), "gRPC": wire.callGRPC(t, s)} {
			if notifier.Code(got.fields["code"]) != s.code || got.fields["field"] != s.field {
				t.Errorf("%s over %s: got %v, want the code %q at %q", s.name, protocol, got.fields, s.code, s.field)
			}
		}
	}
}
