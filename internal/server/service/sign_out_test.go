package service_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// scheduleJSON returns a request for a notification that waits for ten minutes.
func scheduleJSON(typ, key, to string) string {
	return fmt.Sprintf(`{"send_at": %q, `, time.Now().Add(10*time.Minute).Format(time.RFC3339)) + notificationJSON(typ, key, to)[1:]
}

func TestCancelAll_CoversOnlyTheTypesOfTheKey(t *testing.T) {
	t.Parallel()
	keys := fmt.Sprintf("api_keys:\n- {name: all, tenant: shop, scopes: [send, read], sha256: %s}\n"+
		"- {name: some, tenant: shop, scopes: [send], types: ['claim_*'], sha256: %s}\n", testkit.HashKey("all"), testkit.HashKey("some"))
	n := startNode(t, keys+"channels:\n  email:\n"+emailAccount("main", startSimulator(t), ""), "email")
	for _, typ := range []string{"claim_first", "send_first"} {
		n.expectResponse("pending", postNotification, scheduleJSON(typ, typ, toEmail("")), "Authorization", "Bearer all", "Prefer", "")
	}
	const cancel = "POST /v1/cancellations"
	n.callAs("some", `"forbidden"`, cancel, `{"filter": {"recipient": "u_1", "type": "send_first"}}`)
	n.callAs("some", `"cancelled":1`, cancel, `{"filter": {"recipient": "u_1", "address": "ann@example.com"}}`)
	n.callAs("some", `"cancelled":0`, cancel, `{"filter": {"state": "pending"}, "everyone": true}`)
	n.callAs("all", `"state":"cancelled"`, "GET /v1/notifications?key=claim_first", "")
	n.callAs("all", `"state":"pending"`, "GET /v1/notifications?key=send_first", "")
}

// JSON encoders omit an undefined token, so the guide's filter must be safe without its address.
func TestPushGuide_SignOutWithoutATokenSparesEmails(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../../docs/guides/push.md")
	noError(t, err)
	var request map[string]map[string]string
	noError(t, json.Unmarshal(regexp.MustCompile(`(?m)^\{"filter".*$`).Find(guide), &request))
	request["filter"]["recipient"] = "u_1"
	delete(request["filter"], "address")
	signOut, err := json.Marshal(request)
	noError(t, err)

	n := startNode(t, tenantKeys()+"channels:\n  email:\n"+emailAccount("main", startSimulator(t), ""), "email")
	n.expectResponse("pending", postNotification, scheduleJSON("send_first", "bill", toEmail("")), "Authorization", "Bearer acme", "Prefer", "")
	n.callAs("acme", `"cancelled":0`, "POST /v1/cancellations", string(signOut))
}
