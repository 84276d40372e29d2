package service_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// Providers and receivers quote messages in their errors. Only the delivery's timeline shows a receiver's text, only
// operators see a provider's, and nobody else learns the name of another tenant's account or signing secret.
func TestTenants_ResponsesAreIsolated(t *testing.T) {
	t.Parallel()
	const quoted, secret = "Marigold", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, "cannot save "+quoted)
	}))
	defer receiver.Close()
	sim := startSimulator(t)
	sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 451, Reason: "4.3.0 cannot scan " + quoted}})
	n := startNode(t, tenantKeys()+"- {name: ops, tenant: ops, scopes: [metrics, read], sha256: "+testkit.HashKey("ops")+"}\n"+
		"- {name: acme_outlet, tenant: acme_outlet, scopes: [send], sha256: "+testkit.HashKey("acme_outlet")+"}\nchannels:\n"+
		fmt.Sprintf("  webhook:\n    out: {secrets: {default: [%[1]s], acme_key: [%[1]s]}, allow_private: true, breaker: {after: 1}}\n", secret)+
		"  email:\n"+emailAccount("main", sim, "breaker: {after: 1}")+emailAccount("acme_mail", sim, "tenants: [acme], breaker: {after: 1}"), "email", "webhook")
	send := func(tenant, key, to string) {
		n.expectResponse(`"id"`, postNotification, notificationJSON("claim_first", key, to), "Authorization", "Bearer "+tenant, "Prefer", "wait=0")
	}
	for i := range 5 {
		send("acme", fmt.Sprint("hook", i), fmt.Sprintf(`"webhook": [{"url": "%s/%d"}]`, receiver.URL, i))
		for account, tenant := range map[string]string{"main": "acme_outlet", "acme_mail": "acme"} {
			send(tenant, fmt.Sprint(account, i), strings.Replace(toEmail(account), "ann@", fmt.Sprint("ann", i, "@"), 1))
		}
	}
	var full string
	if !testkit.Within(testkit.Timeout, func() bool {
		full = n.callAs("ops", "", "GET /readyz", "")
		return strings.Count(full, "last response") == 3
	}) || strings.Count(full, quoted) != 2 || !strings.Contains(full, `webhook.out: last response: 500"`) {
		t.Fatalf("an operator got %s, want the text of both email accounts, and the webhook's status code", full)
	}
	testkit.Eventually(t, "a webhook's timeline has the text", func() bool {
		var timelines string
		for i := range 5 {
			timelines += n.callAs("acme", "", fmt.Sprint("GET /v1/notifications?key=hook", i), "")
		}
		return strings.Contains(timelines, quoted)
	})

	b := newPageClient(t, n.URL())
	b.signIn("other")
	seen := map[string]string{
		"no API key":     n.expectResponse(`"account:email.*"`, "GET /readyz", ""),
		"another tenant": n.callAs("other", `email.main: last response: 451 4.3.0"`, "GET /readyz", ""),
		"unknown secret": n.callAs("other", "no secret", postNotification, notificationJSON("claim_first", "k", `"webhook": [{"url": "https://example.com", "secret": "x"}]`)),
	}
	for _, path := range []string{"/", "/pauses", "/accounts?id=email.main"} {
		_, seen[path] = b.get(path)
	}
	for where, text := range seen {
		if strings.Contains(text, quoted) || strings.Contains(text, "acme") {
			t.Errorf("%s shows another tenant's data:\n%s", where, text)
		}
	}
}
