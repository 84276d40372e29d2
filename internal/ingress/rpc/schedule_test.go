package rpc_test

import (
	"fmt"
	"testing"
	"time"
)

// A message that is too late or too early is rejected, and the error includes the time that a relay needs to handle it.
// A replay of a stored idempotency key is not rejected.
func TestSend_TooLateOrTooEarly(t *testing.T) {
	t.Parallel()
	const late, early = `, "created_at": "2001-01-01T00:00:00Z"`, `, "send_at": "2199-01-04T12:00:00.25Z"`
	for _, api := range []string{"HTTP", "gRPC"} {
		w := newEngineHarness(t)
		send := func(key, more string) map[string]string {
			s := step{as: "all", http: postNotification, rpc: "Send", body: sendRequestJSON("note", key, more)}
			if api == "HTTP" {
				return w.callHTTP(t, s).fields
			}
			return w.callGRPC(t, s).fields
		}
		w.exact = true
		if got := send("k", late); got["field"] != "created_at" || got["expired_at"] != "2001-01-01T01:00:00Z" || got["not_before"] != "" {
			t.Errorf("%s, too late: got %v", api, got)
		}
		if got := send("k", early); got["field"] != "send_at" || got["not_before"] != "2197-11-30T12:00:01Z" {
			t.Errorf("%s, too early: got %v", api, got)
		}
		created := time.Now().Add(-time.Minute).UTC().Truncate(time.Second)
		first := send("k", fmt.Sprintf(`, "created_at": %q`, created.Format(time.RFC3339)))
		if want := created.Add(time.Hour).Format(time.RFC3339); first["expires_at"] != want {
			t.Errorf("%s: got %v, want the expiry %s", api, first, want)
		}
		if got := send("k", late); got["id"] != first["id"] || got["code"] != "" || got["ignored[0]"] != "" {
			t.Errorf("%s, late replay: got %v, want %s and nothing ignored", api, got, first["id"])
		}
		if got := send("k", early); got["id"] != first["id"] || got["code"] != "" {
			t.Errorf("%s, early replay: got %v, want %s", api, got, first["id"])
		}
	}
}
