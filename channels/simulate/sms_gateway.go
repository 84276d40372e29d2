package simulate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// invalidCredential is the only key, secret or token that the simulated gateways reject.
	invalidCredential = "invalid"
	// stoppedNumber is the test number whose owner has replied STOP.
	stoppedNumber = "+15005550004"
)

// gatewayMessage is an SMS submitted to a gateway other than Twilio.
type gatewayMessage struct {
	gateway, to, text string
	// request is the whole request of a generic gateway, for the author of its definition.
	request string
	// refused is the response to an invalid request, and invalidNumber the one for FaultDeadToken.
	refused, invalidNumber *response
	// encode returns the body of a response with the given error code, or of a success if it is empty.
	encode func(code string) any
	// unprocessed lists the error codes that guarantee that nothing was sent.
	unprocessed []string
	// receipts returns the callbacks for a final status in Twilio's terms, such as "undelivered 30005".
	receipts func(ending string) []gatewayReceipt
}

// gatewayReceipt is a callback. It is sent by GET if it has no body.
type gatewayReceipt struct {
	url  string
	body []byte
}

// ttlField matches the remaining lifetime in a form, which differs between attempts.
var ttlField = lazyregexp.New(`&ttl=\d+`)

type jsonObject = map[string]any

// serveGateway simulates Vonage, Telnyx or a generic gateway. A header selects it, because another
// gateway's path can be the same as theirs.
func (t *twilioServer) serveGateway(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		t.serveGatewayQuery(w, r)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxForm))
	if err != nil {
		return // incomplete request
	}
	t.s.reportHTTPRequest(channelSMS, r, body)
	var m *gatewayMessage
	switch r.Header.Get("X-Provider") + " " + r.URL.Path {
	case "vonage /sms/json":
		m = parseVonage(body)
	case "telnyx /v2/messages":
		m = parseTelnyx(r, body, t.s.files.TwilioFrom)
	default:
		m = parseGenericSMS(r, body)
	}
	sum, delivery := sha256.Sum256(ttlField.ReplaceAll(body, nil)), r.Header.Get("X-Delivery")
	fence, _ := strconv.ParseInt(r.Header.Get("X-Attempt"), 10, 64) // 0 if the header is missing
	e := &Entry{Time: time.Now(), Channel: channelSMS, Account: m.gateway, Address: m.to, Delivery: delivery, Fence: fence, EffectKey: delivery,
		BodyHash: hex.EncodeToString(sum[:]), Type: r.Header.Get("X-Type"), Title: m.text, Text: cmp.Or(m.request, m.text), TookEffect: true, MayTakeEffect: true}
	f := t.s.faults.takeMatching(requestAttrs{channel: channelSMS, address: m.to, delivery: delivery, typ: e.Type, stage: StageDot})
	if f != nil && f.Kind == FaultDropBefore {
		hijack(w).Close()
		return
	}
	defer t.queueReceipts(m, e, f) // also if a fault aborts the handler
	a := &response{status: http.StatusOK}
	switch {
	case m.refused != nil:
		a, f = m.refused, nil
	case f == nil, f.Kind == FaultReceipt:
	case f.Kind == FaultDeadToken:
		a = m.invalidNumber
	case f.Kind == FaultStatus:
		a = f.httpResponse(a)
	default:
		t.s.injectHTTPFault(w, r, e, f, a, m.writeResponse)
		return
	}
	e.TookEffect = a.status/100 == 2 && (a.reason == "" || a.reason == "0" || isRawBody(a.reason))
	if f != nil {
		e.TookEffect = f.takesEffect(e.TookEffect)
	}
	e.MayTakeEffect = e.TookEffect || a.mayTakeEffect() && !slices.Contains(m.unprocessed, a.reason)
	t.s.logAndWriteResponse(w, e, a, m.writeResponse)
}

// isRawBody reports whether a fault's reason is a whole response body instead of an error code.
func isRawBody(reason string) bool { return strings.IndexAny(reason, "{[") == 0 }

func (m *gatewayMessage) writeResponse(w http.ResponseWriter, a *response) {
	w.Header().Set("Content-Type", "application/json")
	body, code := []byte(a.reason), a.reason
	if code == "" && a.status/100 != 2 {
		code = strconv.Itoa(a.status)
	}
	if a.html {
		body = a.body()
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
	} else if !isRawBody(code) {
		body, _ = json.Marshal(m.encode(code)) // strings always encode
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(body) // the client may have disconnected
}

func (t *twilioServer) queueReceipts(m *gatewayMessage, e *Entry, f *Fault) {
	queued := &text{ending: "delivered"}
	switch {
	case f != nil && f.Kind == FaultReceipt:
		queued.ending, queued.wait = f.finalSMSStatus(), f.Delay
	case m.to == twilioUnknownHandset:
		queued.ending = "undelivered 30005"
	case m.to == stoppedNumber:
		queued.ending = "failed 21610"
	}
	if e.TookEffect && m.receipts != nil && queued.ending != "none" {
		queued.receipts = m.receipts(queued.ending)
		t.queueCallbacks(queued)
	}
}

func (t *twilioServer) sendReceipt(ctx context.Context, c gatewayReceipt) {
	method := http.MethodGet
	if c.body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, c.url, bytes.NewReader(c.body))
	if err != nil {
		return
	}
	req.Header.Set("Content-Type", "application/json")
	if resp, err := t.client.Do(req); err == nil {
		_ = resp.Body.Close()
	}
}

// translateEnding converts a final status in Twilio's terms to a gateway's status and error code.
// Unlisted errors become the entry for "failed", and other statuses the entry for "sent".
func translateEnding(ending string, table map[string][2]string) (status, code string) {
	_, twilioCode, failed := strings.Cut(ending, " ")
	row := cmp.Or(table[ending], table["sent"])
	if failed {
		row = cmp.Or(table[twilioCode], table["failed"])
	}
	return row[0], row[1]
}

// https://developer.vonage.com/en/api/sms
func parseVonage(body []byte) *gatewayMessage {
	form, _ := url.ParseQuery(string(body)) // a malformed field counts as missing
	m := &gatewayMessage{gateway: "vonage", to: "+" + form.Get("to"), text: form.Get("text"), invalidNumber: &response{status: 200, reason: "33"},
		unprocessed: []string{"1", "4", "8", "9", "10", "11", "14", "15", "23", "29", "32"}}
	switch ttl, _ := strconv.Atoi(form.Get("ttl")); {
	case form.Get("api_key") == "" || form.Get("api_secret") == "" || form.Get("from") == "" || m.text == "":
		m.refused = &response{status: 200, reason: "2"}
	case form.Get("api_key") == invalidCredential || form.Get("api_secret") == invalidCredential:
		m.refused = &response{status: 200, reason: "4"}
	case !e164.MatchString(m.to), form.Has("ttl") && (ttl < 20_000 || ttl > 604_800_000):
		m.refused = &response{status: 200, reason: "3"}
	case len(form.Get("callback")) > 100:
		m.refused = &response{status: 200, reason: "23"}
	}
	ids := make([]string, twilioSegments(m.text))
	for i := range ids {
		ids[i] = hex.EncodeToString(randomBytes(8))
	}
	m.encode = func(code string) any {
		var parts []jsonObject
		for _, id := range ids {
			part := jsonObject{"status": cmp.Or(code, "0")}
			if part["status"] == "0" {
				part["message-id"] = id
			}
			parts = append(parts, part)
		}
		return jsonObject{"message-count": strconv.Itoa(len(parts)), "messages": parts}
	}
	if !form.Has("callback") {
		return m
	}
	m.receipts = func(ending string) (all []gatewayReceipt) {
		status, code := translateEnding(ending, map[string][2]string{
			"delivered": {"delivered", "0"}, "sent": {"accepted", "0"}, "failed": {"failed", "1"}, "30005": {"failed", "3"}, "21610": {"rejected", "9"}})
		for _, id := range ids {
			q := url.Values{"msisdn": {form.Get("to")}, "messageId": {id}, "status": {status}, "err-code": {code}, "client-ref": {form.Get("client-ref")}}
			all = append(all, gatewayReceipt{url: form.Get("callback") + "&" + q.Encode()})
		}
		return all
	}
	return m
}

// https://developers.telnyx.com/docs/messaging
func parseTelnyx(r *http.Request, body []byte, owned string) *gatewayMessage {
	var req struct {
		From, To, Text string
		Webhook        string `json:"webhook_url"`
	}
	_ = json.Unmarshal(body, &req) // a malformed field counts as missing
	m := &gatewayMessage{gateway: "telnyx", to: req.To, text: req.Text, invalidNumber: &response{status: 400, reason: "40310"},
		unprocessed: []string{"10009", "10010", "10011", "20012", "20013", "20100", "40305", "40306", "40307", "40311", "40312", "40313",
			"40314", "40315", "40318", "40320", "40321", "40325", "40329", "40331", "40333"}}
	switch token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); {
	case !ok || token == invalidCredential:
		m.refused = &response{status: 401, reason: "10009"}
	case !e164.MatchString(req.To):
		m.refused = m.invalidNumber
	case req.From != owned && !alphaSender.MatchString(req.From):
		m.refused = &response{status: 400, reason: "40305"}
	case req.To == stoppedNumber:
		m.refused = &response{status: 400, reason: "40300"}
	}
	id := hex.EncodeToString(randomBytes(16))
	m.encode = func(code string) any {
		if code != "" {
			return jsonObject{"errors": []jsonObject{{"code": code}}}
		}
		return jsonObject{"data": jsonObject{"id": id, "errors": []jsonObject{}}}
	}
	if req.Webhook == "" {
		return m
	}
	m.receipts = func(ending string) []gatewayReceipt {
		status, code := translateEnding(ending, map[string][2]string{"delivered": {"delivered"}, "sent": {"sent"},
			"failed": {"delivery_failed", "40008"}, "30005": {"delivery_failed", "40012"}, "21610": {"sending_failed", "40300"}})
		payload := jsonObject{"id": id, "to": []jsonObject{{"phone_number": req.To, "status": status}}, "errors": []jsonObject{}}
		if code != "" {
			payload["errors"] = []jsonObject{{"code": code}}
		}
		event, _ := json.Marshal(jsonObject{"data": jsonObject{"event_type": "message.finalized", "payload": payload}}) // strings always encode
		return []gatewayReceipt{{req.Webhook, event}}
	}
	return m
}

// recipientField matches the usual names of the recipient in a form or JSON body.
var recipientField = lazyregexp.New(`(?i)(?:^|[&"])(?:to|dst|recipients?|destinations?|msisdn|number|phone|mobile)(?:=|":\[?")(?:%2B|\+)?([0-9]{7,15})`)

// textInForm and textInJSON match the usual names of the text.
var (
	textInForm = lazyregexp.New(`(?i)(?:^|&)(?:text|body|message|msg|content)=([^&]*)`)
	textInJSON = lazyregexp.New(`(?i)"(?:text|body|message|msg|content)":("(?:[^"\\]|\\.)*")`)
)

// parseGenericSMS accepts any request and keeps it whole, so that the author of a definition can
// compare it with the gateway's documentation.
func parseGenericSMS(r *http.Request, body []byte) *gatewayMessage {
	var dump bytes.Buffer
	dump.WriteString("POST " + r.URL.RequestURI() + "\n")
	_ = r.Header.WriteSubset(&dump, map[string]bool{"X-Channel": true, "X-Provider": true, "X-Delivery": true, "X-Type": true, "X-Attempt": true}) // a buffer cannot fail
	m := &gatewayMessage{gateway: "http", request: dump.String() + "\n" + string(body), invalidNumber: &response{status: 400, reason: "invalid_number"}}
	if found := recipientField.FindSubmatch(body); found != nil {
		m.to = "+" + string(found[1])
	}
	if found := textInJSON.FindSubmatch(body); found != nil {
		_ = json.Unmarshal(found[1], &m.text) // a malformed field counts as missing
	} else if found := textInForm.FindSubmatch(body); found != nil {
		m.text, _ = url.QueryUnescape(string(found[1]))
	}
	m.encode = func(code string) any {
		if code != "" {
			return jsonObject{"error": jsonObject{"code": code}}
		}
		return jsonObject{"id": hex.EncodeToString(randomBytes(8))}
	}
	return m
}

// serveGatewayQuery serves the credential and sender checks. The account owns one number.
func (t *twilioServer) serveGatewayQuery(w http.ResponseWriter, r *http.Request) {
	if t.s.failLiveCheck(w, r, channelSMS, writeResponse) {
		return
	}
	owned := t.s.files.TwilioFrom
	user, password, _ := r.BasicAuth()
	number, telnyx := strings.CutPrefix(r.URL.Path, "/v2/messaging_phone_numbers/")
	switch {
	case user == invalidCredential || password == invalidCredential || r.Header.Get("Authorization") == "Bearer "+invalidCredential:
		http.Error(w, `{"errors": [{"code": "10009"}]}`, http.StatusUnauthorized)
	case telnyx && number != owned:
		http.Error(w, `{"errors": [{"code": "10005"}]}`, http.StatusNotFound)
	case telnyx:
		writeJSON(w, jsonObject{"data": jsonObject{"phone_number": owned, "messaging_profile_id": "simulated"}})
	case r.URL.Path == "/account/numbers" && r.URL.Query().Get("pattern") == owned[1:]:
		writeJSON(w, jsonObject{"count": 1, "numbers": []jsonObject{{"msisdn": owned[1:]}}})
	default:
		writeJSON(w, jsonObject{})
	}
}
