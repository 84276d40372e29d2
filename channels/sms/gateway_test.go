package sms_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/channels/sms"
)

const (
	gatewaySecret = "s3cret&value"
	receiptBase   = "https://notify.example.com/v1/receipts/sms.main"
)

// gatewayAccount returns an account for vonage, telnyx, or the path of a definition that uses {vars.token}.
func gatewayAccount(gateway, endpoint string) sms.Config {
	c := sms.Config{AccountConfig: channels.AccountConfig{Endpoint: endpoint, AllowPrivate: true}, Provider: gateway, From: "+15005550006"}
	switch gateway {
	case "vonage":
		c.Vars = &map[string]string{"key": "abcd1234", "secret": gatewaySecret}
	case "telnyx":
		c.Vars = &map[string]string{"key": gatewaySecret}
	default:
		c.Provider, c.DefinitionFile, c.Vars = "http", gateway, &map[string]string{"token": gatewaySecret}
	}
	return c
}

// openSigning returns a sender that requests receipts.
func openSigning(t *testing.T, c sms.Config) *sms.Sender {
	t.Helper()
	if c.ReceiptURL == "" {
		c.ReceiptURL = receiptBase
	}
	s := openWithConfig(t, c)
	s.SetReceiptSecret([]byte("the ledger's secret"))
	t.Cleanup(func() { s.Close() })
	return s
}

func writeDefinition(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "gateway.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

type capturedRequest struct {
	target string
	header http.Header
	body   string
}

// startGateway starts a server with a fixed response, and returns its URL and the requests that it receives.
func startGateway(t *testing.T, status int, body string) (string, <-chan capturedRequest) {
	t.Helper()
	requests := make(chan capturedRequest, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		requests <- capturedRequest{r.Method + " " + r.RequestURI, r.Header, string(b)}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

var (
	wantSent        = channels.Result{Outcome: notifier.OutcomeSent}
	wantUnknown     = channels.Result{Reason: notifier.ReasonProviderError}
	wantThrottled   = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true}
	wantAccount     = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials}
	wantDestination = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}
	wantRejected    = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused}
	wantInvalid     = channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}
	wantStop        = channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop}
)

func TestGateway_Conformance(t *testing.T) {
	t.Parallel()
	type row struct {
		status int
		codes  string
		want   channels.Result
	}
	for gateway, test := range map[string]struct {
		dead channels.Result
		rows []row
	}{
		"vonage": {wantRejected, []row{
			{200, "0", wantSent}, {200, "1 10", wantThrottled}, {200, "4 8 9 11 14 23 32", wantAccount}, {200, "15 29", wantDestination},
			{200, "2 3 6 7 12 22 33", wantRejected}, {200, "5 99", wantUnknown}, {401, "4", wantAccount}, {400, "3", wantUnknown}, {500, "1", wantUnknown},
		}},
		"telnyx": {wantRejected, []row{
			{400, "40300", wantStop}, {403, "40300", wantStop}, {403, "40318", wantThrottled}, {429, "10011", wantThrottled},
			{400, "10009 10010 20012 20013 20100 40305 40307 40311 40312 40313 40314 40315 40320 40321 40325 40329 40331 40333", wantAccount},
			{409, "40306", wantDestination}, {401, "1", wantAccount}, {402, "1", wantAccount},
			{422, "10001 10002 40301 40302 40304 40309 40310 40316 40319 40322 40328", wantRejected},
			{400, "49999", wantUnknown}, {408, "40300", wantUnknown}, {503, "40318", wantUnknown},
			{200, "40300", wantUnknown},
		}},
		"testdata/acme.yaml": {wantInvalid, []row{
			{400, "invalid_number", wantInvalid}, {400, "opted_out", wantStop}, {400, "other", wantRejected}, {401, "x", wantAccount}, {404, "x", wantUnknown},
		}},
	} {
		t.Run(filepath.Base(gateway), func(t *testing.T) {
			t.Parallel()
			cases := channelstest.HTTPCases()
			for i := range cases {
				switch c := &cases[i]; c.Name {
				case "418_html", "307", "308", "truncated": // unlisted, or without the message ID
					c.Want = wantUnknown
				case "hang":
					c.Fresh = true // it takes seconds, and TestChannel covers a reused connection of the same client
				case "dead":
					c.Want = test.dead
				default:
					c.Want.AccountWide = c.Want.Reason == notifier.ReasonThrottled
				}
			}
			var answers []channelstest.Case
			for _, r := range test.rows {
				for code := range strings.FieldsSeq(r.codes) {
					answers = append(answers, channelstest.Answer(r.status, code, r.want))
				}
			}
			channelstest.Run(t, channelstest.Subject{
				Kind: sms.Kind{}, Address: testAddress, Cases: cases, Answers: answers,
				Fields: map[string]any{"text": "Votre code : 123 <b>1 & 2</b> = 3 + 4% 🎉" + strings.Repeat("é", 200)},
				Open: func(t *testing.T, s *simulate.Server) channels.Channel {
					return openWithConfig(t, gatewayAccount(gateway, s.HTTPURL()))
				},
			})
		})
	}
}

// The text arrives unchanged in its own field, whatever syntax it imitates.
func TestGateway_Request(t *testing.T) {
	t.Parallel()
	const text = "ç\",\"to\":\"+1999\"}&to=1999\r\nX-A: b\\ {vars.key} {vars.secret} {receipt_url} %26"
	d := newDelivery(t, "+1 555 555-0123", text)
	d.ExpiresAt = time.Now().Add(200 * time.Hour)
	endpoint, requests := startGateway(t, 200, "{}")

	sendAttempt(t, openWithConfig(t, gatewayAccount("vonage", endpoint)), d, 1)
	r := <-requests
	form, err := url.ParseQuery(r.body)
	want := url.Values{"api_key": {"abcd1234"}, "api_secret": {gatewaySecret}, "from": {"15005550006"}, "to": {"15555550123"},
		"text": {text}, "type": {"unicode"}, "ttl": {"604800000"}, "client-ref": {d.ID.String()}}
	if diff := cmp.Diff(want, form); diff != "" || err != nil || r.target != "POST /sms/json" {
		t.Errorf("vonage: %s, %v (-want +got):\n%s", r.target, err, diff)
	}
	sendAttempt(t, openWithConfig(t, gatewayAccount("vonage", endpoint)), newDelivery(t, "+15555550123", "5 €"), 1)
	if r := <-requests; !strings.HasSuffix(r.body, "&type=text") {
		t.Errorf("GSM text: got %s, want type=text", r.body)
	}

	// Without a callback URL, its field is omitted, along with the object that it leaves empty.
	for gateway, want := range map[string]map[string]any{
		"telnyx":             {"from": "+15005550006", "to": "+15555550123", "text": text},
		"testdata/acme.yaml": {"from": "+15005550006", "to": []any{"+15555550123"}, "text": text},
	} {
		sendAttempt(t, openWithConfig(t, gatewayAccount(gateway, endpoint)), d, 1)
		r := <-requests
		var got map[string]any
		err := json.Unmarshal([]byte(r.body), &got)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", gateway, err, diff)
		}
		if r.header.Get("Authorization") != "Bearer "+gatewaySecret || r.header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: got the headers %v", gateway, r.header)
		}
	}
}

func TestGateway_Responses(t *testing.T) {
	t.Parallel()
	byCode := writeDefinition(t, `
url: https://a.example/send?key={vars.token}
form: {to: "{to}", text: "{text}", callback: "{receipt_url}"}
code: error
responses:
  - {status: 200, code: ["17"], outcome: rejected}
  - {status: 200, outcome: sent}
  - {status: 403, outcome: account}
receipts: {status: s, delivered: [d], failed: [f]}`)
	for _, test := range []struct {
		gateway      string
		status       int
		body         string
		want         channels.Result
		describe, id string
	}{
		{"vonage", 200, `{"messages":[{"status":"0","message-id":"A"}]}`, wantSent, "200 0", "A"},
		{"vonage", 200, `{"messages":[{"status":"0","message-id":"A"},{"status":"0","message-id":"B"}]}`, wantSent, "200 0", ""},
		{"vonage", 200, `{"messages":[{"status":"0","message-id":"A"},{"status":"1"}]}`, wantUnknown, "200 0,1 with mixed results", ""},
		{"vonage", 200, `{"messages":[{"status":"1"},{}]}`, wantUnknown, "200 1 matches no rule", ""},
		{"vonage", 200, `{"messages":[{"status":1},{"status":"10"}]}`, wantThrottled, "200 1,10", ""},
		{"vonage", 200, `{"messages":[]}`, wantUnknown, "200 matches no rule", ""},
		{"telnyx", 200, `<html>`, wantUnknown, "200 without a message ID at data.id", ""},
		{"testdata/acme.yaml", 200, "\ufeff" + `{"id":12345678901234567890}`, wantSent, "200", "12345678901234567890"},
		{byCode, 200, `{}`, wantSent, "200", ""},
		{byCode, 200, `{"error":17}`, wantRejected, "200 17", ""},
		{byCode, 200, `{"error":17`, wantUnknown, "200 with a truncated or non-JSON body", ""},
		{byCode, 500, `{"error":"+15555550123 failed"}`, wantUnknown, "500 +… failed", ""},
		{byCode, 403, `<html>`, wantUnknown, "403 from a proxy, which may have forwarded the request", ""},
		{byCode, 500, fmt.Sprintf(`{"error":"%s, %s, /sms.main?t=dlv_1.abc"}`, gatewaySecret, url.QueryEscape(gatewaySecret)), wantUnknown, "500 …, …, /sms.main…", ""},
	} {
		endpoint, _ := startGateway(t, test.status, test.body)
		got := sendAttempt(t, openSigning(t, gatewayAccount(test.gateway, endpoint)), newDelivery(t, "+15555550123", "Hi"), 1)
		test.want.ProviderStatus, test.want.ProviderID = test.describe, test.id
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%d %s (-want +got):\n%s", test.status, test.body, diff)
		}
	}
}

// The format can describe other common gateways. The samples follow their API references.
func TestGateway_OtherVendors(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		definition, target string
		status             int
		response           string
		query, callback    string
	}{
		"plivo": {`
url: https://api.plivo.com/v1/Account/{vars.token}/Message/
basic_auth: [MA1, "{vars.token}"]
json: {src: "{from}", dst: "{to}", text: "{text}", url: "{receipt_url}", log: false}
id: message_uuid.*
responses: [{status: 202, outcome: sent}, {status: 401, outcome: account}]
receipts: {id: MessageUUID, status: Status, delivered: [delivered], failed: [failed, undelivered]}`,
			"/v1/Account/s3cret%26value/Message/", 202, `{"message_uuid":["m1"]}`, "", "MessageUUID=m1&Status=delivered"},
		"sinch": {`
url: https://us.sms.api.sinch.com/xms/v1/plan/batches
headers: {Authorization: "Bearer {vars.token}"}
json: {from: "{from}", to: ["{to}"], body: "{text}", delivery_report: per_recipient, callback_url: "{receipt_url}"}
id: id
responses: [{status: 201, outcome: sent}, {status: 401, outcome: account}]
receipts: {id: batch_id, status: status, delivered: [Delivered], failed: [Failed, Aborted, Rejected, Expired]}`,
			"/xms/v1/plan/batches", 201, `{"id":"m1"}`, "", `{"batch_id":"m1","status":"Delivered","code":0}`},
		"infobip": {`
url: https://abc.api.infobip.com/sms/2/text/advanced
headers: {Authorization: "App {vars.token}"}
json: {messages: [{from: "{from}", destinations: [{to: "{to_digits}"}], text: "{text}", notifyUrl: "{receipt_url}"}]}
id: messages.0.messageId
code: messages.*.status.groupName
responses: [{status: 200, code: [PENDING], outcome: sent}, {status: 200, code: [REJECTED], outcome: rejected}, {status: 401, outcome: account}]
receipts: {id: results.*.messageId, status: results.*.status.groupName, delivered: [DELIVERED], failed: [UNDELIVERABLE, EXPIRED, REJECTED]}`,
			"/sms/2/text/advanced", 200, `{"messages":[{"messageId":"m1","status":{"groupName":"PENDING"}}]}`,
			"", `{"results":[{"messageId":"m1","status":{"groupName":"DELIVERED"}}]}`},
		"messagebird": {`
url: https://rest.messagebird.com/messages
headers: {Authorization: "AccessKey {vars.token}"}
form: {originator: "{from}", recipients: "{to_digits}", body: "{text}", datacoding: "{encoding}", reference: "{delivery}", reportUrl: "{receipt_url}"}
encodings: {gsm: plain, unicode: unicode}
id: id
responses: [{status: 201, outcome: sent}, {status: 401, outcome: account}]
receipts: {id: id, status: status, delivered: [delivered], failed: [delivery_failed, expired]}`,
			"/messages", 201, `{"id":"m1"}`, "&id=m1&status=delivered", ""},
	} {
		endpoint, requests := startGateway(t, test.status, test.response)
		s, d := openSigning(t, gatewayAccount(writeDefinition(t, test.definition), endpoint)), newDelivery(t, "+15555550123", "Hi")
		res, r := sendAttempt(t, s, d, 1), <-requests
		if res.Outcome != notifier.OutcomeSent || res.ProviderID != "m1" || r.target != "POST "+test.target {
			t.Errorf("%s: got %+v after %s", name, res, r.target)
		}
		got, err := s.Receipts(callbackIn(t, r.body)+test.query, nil, []byte(test.callback))
		if err != nil || len(got) != 1 || got[0].Delivery != d.ID || got[0].State != notifier.StateDelivered || got[0].ProviderID != "m1" {
			t.Errorf("%s: got the receipts %+v, %v", name, got, err)
		}
	}
}

func TestGateway_NoLookup(t *testing.T) {
	t.Parallel()
	c := gatewayAccount("telnyx", "http://127.0.0.1:1")
	_, err := openWithConfig(t, c).Lookup(t.Context(), newDelivery(t, "+15555550123", "Hi"), time.Now())
	if !errors.Is(err, channels.ErrNoLookup) || c.LooksUp() {
		t.Errorf("got %v and LooksUp %t, want no lookups", err, c.LooksUp())
	}
}

// The simulator must not mistake a definition for Telnyx because of its path.
func TestGateway_SimulatedWithTelnyxPath(t *testing.T) {
	t.Parallel()
	file := writeDefinition(t, strings.Replace(readText(t, "testdata/acme.yaml"), "/v1/messages", "/v2/messages", 1))
	s := openSigning(t, gatewayAccount(file, startProvider(t).HTTPURL()))
	if got := sendAttempt(t, s, newDelivery(t, "+15555550123", "Hi"), 1); got.Outcome != notifier.OutcomeSent {
		t.Errorf("got %+v, want sent", got)
	}
}
