package sms_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

const formRequest = `url: https://a.example/send?key={vars.token}
form: {to: "{to}", text: "{text}"}
`

// sendForResponse returns the result of an SMS that gets the given response.
func sendForResponse(t *testing.T, gateway string, trustEndpoint bool, status int, body string) channels.Result {
	t.Helper()
	endpoint, _ := startGateway(t, status, body)
	c := gatewayAccount(gateway, endpoint)
	c.TrustEndpoint = trustEndpoint
	return sendAttempt(t, openSigning(t, c), newDelivery(t, "+15555550123", "Hi"), 1)
}

func TestGateway_TextRules(t *testing.T) {
	t.Parallel()
	plain := writeDefinition(t, formRequest+`responses:
  - {status: 200, text: 'OK:', outcome: sent}
  - {status: 200, text: 'ERROR:10[12]$', outcome: account}
  - {status: 200, text: 'ERROR:500$', outcome: unknown}
  - {status: 200, text: 'ERROR:', outcome: rejected}
  - {text: 'Slow down', outcome: throttled}`)
	xml := writeDefinition(t, formRequest+`responses:
  - {status: 200, text: '.*<status>0</status>', outcome: sent}
  - {status: 200, text: '.*<status>4</status>', outcome: account}`)
	both := writeDefinition(t, formRequest+`code: status
responses:
  - {status: 200, code: [ok], outcome: sent}
  - {status: 200, text: '.*Access denied', outcome: account}`)
	const contradictory = "200 matches both sent and a failure"
	for _, test := range []struct {
		gateway  string
		status   int
		body     string
		want     channels.Result
		describe string
	}{
		{plain, 200, "OK:m1", wantSent, "200"},
		{plain, 200, "\ufeff ok:m1\r\nOK:m2", wantSent, "200"},
		{plain, 200, "OK:m1 text=ERROR:101", wantSent, "200"},
		{plain, 200, "ERROR:101\r\n", wantAccount, "200 matches ERROR:10[12]$: ERROR:101"},
		{plain, 200, "ERROR:1010 text=OK: 123456", wantRejected, "200 matches ERROR:: ERROR:1010 text=OK: 123456"},
		{plain, 200, "ERROR:500", wantUnknown, "200 matches ERROR:500$"},
		{plain, 200, "OK:m1 text=Hi\nERROR:101", wantUnknown, contradictory + ": OK:m1 text=Hi ERROR:101"},
		{plain, 200, "ERROR:101\nOK:m2", wantUnknown, contradictory + ": ERROR:101 OK:m2"},
		{plain, 200, "ERROR:101\n" + strings.Repeat(" ", 1<<20) + "\nOK:m2", wantUnknown, "200 with a truncated body: ERROR:101"},
		{plain, 200, "", wantUnknown, "200 matches no rule"},
		{plain, 400, "Slow down", wantThrottled, "400 matches Slow down"},
		{plain, 503, "Slow down", wantUnknown, "503: Slow down"},
		{xml, 200, `<?xml version="1.0"?><r><status>0</status></r>`, wantSent, "200"},
		{xml, 200, "<r>\n\t<status>4</status>\n</r>", wantAccount, "200 matches .*<status>4</status>"},
		{xml, 200, "<r><status>4</status><status>0</status></r>", wantUnknown, contradictory},
		{both, 200, "Access denied", wantAccount, "200 matches .*Access denied"},
		{both, 200, `{"status":"ok"}`, wantSent, "200 ok"},
		{both, 200, `{"status":"ok","text":"Access denied"}`, wantUnknown, "200 ok matches both sent and a failure"},
	} {
		test.want.ProviderStatus = test.describe
		if got := sendForResponse(t, test.gateway, false, test.status, test.body); got != test.want {
			t.Errorf("%d %.60q: got %+v, want %+v", test.status, test.body, got, test.want)
		}
	}
}

// An unlisted response is retried only if it proves that the gateway did not accept the SMS.
func TestGateway_UnlistedResponses(t *testing.T) {
	t.Parallel()
	const acme = "testdata/acme.yaml"
	optedIn := writeDefinition(t, strings.Replace(readText(t, acme), "receipts:", "  - {outcome: unlisted}\nreceipts:", 1))
	deferred := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Unlisted: true}
	telnyx := func(codes ...string) string {
		return `{"errors":[{"code":"` + strings.Join(codes, `"},{"code":"`) + `"}]}`
	}
	for _, test := range []struct {
		gateway string
		trusted bool
		status  int
		body    string
		want    channels.Result
	}{
		{"telnyx", true, 422, telnyx("49999"), deferred},
		{"telnyx", true, 422, telnyx("40306", "40310"), deferred},
		{"telnyx", true, 403, telnyx("49999"), wantAccount},
		{"telnyx", false, 422, telnyx("49999"), wantUnknown},
		{"telnyx", false, 403, telnyx("49999"), wantUnknown},
		{"telnyx", true, 422, telnyx("49999", "10007"), wantUnknown},
		{"telnyx", true, 403, telnyx("10008"), wantUnknown},
		{"telnyx", true, 408, telnyx("49999"), wantUnknown},
		{"telnyx", true, 409, telnyx("49999"), wantUnknown},
		{"telnyx", true, 499, telnyx("49999"), wantUnknown},
		{"telnyx", true, 500, telnyx("49999"), wantUnknown},
		{"telnyx", true, 422, `{"message":"from a proxy"}`, wantUnknown},
		{"telnyx", true, 422, "<html>", wantUnknown},
		{"telnyx", true, 403, "<html>", wantAccount},
		{"telnyx", false, 403, "<html>", wantUnknown},
		{"vonage", true, 403, "<html>", wantAccount},
		{"vonage", false, 403, "<html>", wantUnknown},
		{"vonage", true, 403, `{"messages":[{"status":"0","message-id":"A"}]}`, wantUnknown},
		{"vonage", true, 403, `{"messages":[{"status":"99"},{"status":"0"}]}`, wantUnknown},
		{"vonage", true, 403, `{"messages":[{"status":"5"}]}`, wantUnknown},
		{"vonage", true, 400, `{"messages":[{"status":"99"}]}`, deferred},
		{"vonage", true, 400, `{"messages":[{"status":"99"},{"status":"0"}]}`, wantUnknown},
		{"vonage", true, 400, `{"messages":[{"status":"5"}]}`, wantUnknown},
		{"vonage", true, 200, `{"messages":[{"status":"99"}]}`, wantUnknown},
		{"vonage", true, 200, `{"messages":[{"status":"1"},{"status":"0","message-id":"A"}]}`, wantUnknown},
		{acme, true, 422, `{"error":{"code":"new"}}`, wantUnknown},
		{optedIn, true, 422, `{"error":{"code":"new"}}`, deferred},
		{optedIn, true, 422, `{"error":{}}`, wantUnknown},
		{optedIn, true, 409, `{"error":{"code":"new"}}`, wantUnknown},
	} {
		got := sendForResponse(t, test.gateway, test.trusted, test.status, test.body)
		if got.ProviderStatus = ""; got != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

func TestGateway_TelnyxExpiredReceipt(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 200, `{"data":{"id":"m1"}}`)
	s := openSigning(t, gatewayAccount("telnyx", endpoint))
	sendAttempt(t, s, newDelivery(t, "+15555550123", "Hi"), 1)
	got, err := s.Receipts(callbackIn(t, (<-requests).body), nil, []byte(`{"data":{"payload":{"id":"m1","to":[{"status":"expired"}]}}}`))
	if err != nil || len(got) != 1 || got[0].State != notifier.StateRejected {
		t.Errorf("got %+v, %v; want a failure", got, err)
	}
}

func TestConfig_AdviceOnIgnoredBody(t *testing.T) {
	t.Parallel()
	const account = ", {status: 401, outcome: account}]\n"
	for rules, warns := range map[string]bool{
		"responses: [{status: 200, outcome: sent}" + account:                                                      true,
		"responses: [{status: 200, outcome: sent}, {code: [x], outcome: stop}" + account + "code: c":              true,
		"responses: [{status: 200, outcome: sent}" + account + "id: id":                                           false,
		"responses: [{status: 200, text: OK, outcome: sent}" + account:                                            false,
		"responses: [{status: 200, code: [x], outcome: stop}, {status: 200, outcome: sent}" + account + "code: c": false,
	} {
		c := gatewayAccount(writeDefinition(t, formRequest+rules), "")
		if got := fmt.Sprint(c.Advice()); strings.Contains(got, "gateway.yaml:3") != warns || len(c.Validate()) > 0 {
			t.Errorf("%s: got the advice %s and the errors %v", rules, got, c.Validate())
		}
	}
}
