package service_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
)

const gatewayPublicURL = "https://notify.example.com"

func gatewaySettings(sim *simulate.Server, account string) string {
	return fmt.Sprintf("public_url: %s\nchannels: {sms: {main: {from: '+15005550006', endpoint: %q, allow_private: true, %s}}}\n", gatewayPublicURL, sim.HTTPURL(), account)
}

// watchSMS disables the simulator's receipts, and returns the requests that it receives.
func watchSMS(sim *simulate.Server) <-chan *simulate.Request {
	sim.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultReceipt, Reason: "none"}})
	requests := make(chan *simulate.Request, 16)
	sim.Watch(func(r *simulate.Request) { requests <- r })
	return requests
}

func TestSMSGateway_ReceiptsAfterRotation(t *testing.T) {
	t.Parallel()
	const to = `"sms": [{"number": "+15555550123"}]`
	sim := startSimulator(t)
	requests := watchSMS(sim)
	n := startNode(t, gatewaySettings(sim, "provider: vonage, vars: {key: old-key, secret: old-secret}"), "sms")
	send := func(want, key string) string {
		return n.expectResponse(want, postNotification, notificationJSON("claim_first", key, to))
	}
	send(`"counts":{"sent":1}`, "a")
	form, err := url.ParseQuery(string((<-requests).Body))
	noError(t, err)
	callback, ok := strings.CutPrefix(form.Get("callback"), gatewayPublicURL)
	if !ok {
		t.Fatalf("got the request %v, want a callback URL", form)
	}
	n.reload(gatewaySettings(sim, "provider: vonage, vars: {key: new-key, secret: new-secret}"))

	ref := "&client-ref=" + form.Get("client-ref")
	n.expectResponse("unauthenticated", "GET /v1/receipts/sms.main?status=delivered"+ref, "")
	n.expectResponse("", "GET "+callback+ref+"&status=delivered&messageId=1", "")
	send(`"counts":{"delivered":1}`, "a")
	n.expectResponse("", "POST "+callback, "status=rejected&err-code=9&messageId=2"+ref)
	if timeline := send(`"counts":{"rejected":1}`, "a"); strings.Contains(timeline, callback[len(callback)-16:]) || strings.Contains(timeline, "old-") {
		t.Errorf("the timeline contains a secret: %s", timeline)
	}
	n.expectResponse(`"cause":"stop"`, "GET /v1/suppressions?channel=sms", "")
	send(`"counts":{"suppressed":1}`, "b")
}

// A long SMS is unreadable if any part fails, even if a later part is delivered.
func TestSMSGateway_FailedPart(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	requests := watchSMS(sim)
	n := startNode(t, gatewaySettings(sim, "provider: vonage, vars: {key: a, secret: b}"), "sms")
	request := notificationJSON("claim_first", "a", `"sms": [{"number": "+15555550123"}]`)
	n.expectResponse(`"counts":{"sent":1}`, postNotification, request)
	form, err := url.ParseQuery(string((<-requests).Body))
	noError(t, err)
	for _, status := range []string{"failed", "delivered"} {
		n.expectResponse("", "POST "+strings.TrimPrefix(form.Get("callback"), gatewayPublicURL), fmt.Sprintf(`{"client-ref": %q, "status": %q}`, form.Get("client-ref"), status))
	}
	n.expectResponse(`"counts":{"rejected":1}`, postNotification, request)
}

func TestSMSGateway_DefinitionReload(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	requests := watchSMS(sim)
	file := filepath.Join(t.TempDir(), "gateway.yaml")
	define := func(path string) {
		noError(t, os.WriteFile(file, []byte("url: https://a.example"+path+"\nform: {to: '{to}', text: '{text}'}\nresponses: [{status: 200, outcome: sent}, {status: 401, outcome: account}]\n"), 0o600))
	}
	define("/old")
	settings := gatewaySettings(sim, fmt.Sprintf("provider: http, definition_file: %q", file))
	n := startNode(t, settings, "sms")
	watcher := config.NewWatcher(n.active)

	define("/{text}")
	if watcher.Poll(); !watcher.Poll() {
		t.Error("the watcher missed the changed definition")
	}
	next, _, err := n.active.Reload(os.Getenv)
	noError(t, err)
	if err := next.Unusable(); err == nil || !strings.Contains(err.Error(), file+":1: url") {
		t.Errorf("got %v, want the line of the error", err)
	}

	define("/new")
	n.reload(settings)
	n.expectResponse(`"counts":{"sent":1}`, postNotification, notificationJSON("claim_first", "a", `"sms": [{"number": "+15555550123"}]`))
	if r := <-requests; r.Target != "POST /new" {
		t.Errorf("got %s, want the new definition's URL", r.Target)
	}
}

// A gateway sends a delivery that was accepted for Twilio, and its receipt applies.
func TestSMSGateway_AsBackup(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	requests, f := watchSMS(sim), sim.Files()
	common := fmt.Sprintf("from: %q, endpoint: %q, allow_private: true", f.TwilioFrom, sim.HTTPURL())
	n := startNode(t, fmt.Sprintf(`public_url: %s
channels:
  sms:
    main: {provider: twilio, account_sid: %s, auth_token: %q, failover: {to: backup, force: true}, %s}
    backup: {provider: vonage, vars: {key: a, secret: b}, %[4]s}
`, gatewayPublicURL, f.TwilioAccountSID, f.TwilioAuthToken, common), "sms")
	request := notificationJSON("claim_first", "a", `"sms": [{"number": "+15555550123"}]`)
	n.expectResponse(`"counts":{"sent":1}`, postNotification, request)
	form, err := url.ParseQuery(string((<-requests).Body))
	noError(t, err)
	_, query, _ := strings.Cut(form.Get("callback"), "/sms.backup?")
	n.expectResponse("", "GET /v1/receipts/sms.backup?"+query+"&status=rejected&err-code=9&client-ref="+form.Get("client-ref"), "")
	n.expectResponse(`"counts":{"rejected":1}`, postNotification, request)
	n.expectResponse(`"cause":"stop"`, "GET /v1/suppressions?channel=sms", "")
}
