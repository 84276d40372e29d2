package simulate

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// Phone numbers with special behavior, based on Twilio's test credentials.
// https://www.twilio.com/docs/iam/test-credentials#test-sms-messages
const (
	twilioFrom = "+15005550006"
	// twilioUnknownHandset is a test number that only the simulator defines. An SMS to it
	// is accepted and later fails with Twilio's error 30005 (unknown handset).
	twilioUnknownHandset = "+15005553005"
)

var twilioTo = map[string]int{
	"+15005550001": 21211, // invalid number
	"+15005550002": 21612, // unroutable
	"+15005550003": 21408, // region not enabled
	"+15005550004": 21610, // replied STOP
	"+15005550009": 21614, // cannot receive SMS
}

var twilioSenders = map[string]int{
	"+15005550001": 21212, // invalid number
	"+15005550007": 21606, // not owned by the account
	"+15005550008": 21611, // queue full
	"+15005553060": 21660, // simulator only: owned by another account
	"+15005553061": 21661, // simulator only: still being ported
}

// twilioWords maps Twilio error codes to their messages.
var twilioWords = map[int]string{
	20003: "Authenticate",
	20004: "Method not allowed",
	20404: "Not found",
	20429: "Too Many Requests",
	21211: "Invalid 'To' phone number",
	21212: "Invalid From Number (caller ID)",
	21408: "Permission to send an SMS has not been enabled for the region indicated by the 'To' number",
	21602: "Message body is required.",
	21603: "A 'From' phone number is required.",
	21604: "A 'To' phone number is required.",
	21606: "The From phone number is not a valid, SMS-capable inbound phone number or short code for your account.",
	21609: "Invalid 'StatusCallback' url",
	21610: "Attempt to send to unsubscribed recipient",
	21659: "'From' is not a Twilio phone number or Short Code country mismatch",
	21660: "Mismatch between the 'From' number and the account",
	21661: "'From' number is not ready to send: its porting is not complete",
	21611: "This 'From' number has exceeded the maximum number of queued messages",
	21612: "The message cannot be sent with this combination of 'To' and 'From'",
	21614: "'To' number is not a valid mobile number",
	21617: "The concatenated message body exceeds the 1600 character limit",
	21624: "Invalid validity period value",
	21635: "'To' number cannot be a landline",
	21701: "The Messaging Service does not exist",
}

func twilioErrorResponse(code int) *response {
	status := http.StatusBadRequest
	switch code {
	case 20003:
		status = http.StatusUnauthorized
	case 20404:
		status = http.StatusNotFound
	}
	return &response{status: status, reason: strconv.Itoa(code)}
}

// text is an SMS message.
type text struct {
	sid, to, from, service, body, callback string
	created, sent                          time.Time
	// status and code are the current status and error code. ending is the final
	// status with an optional error code, or "none" to disable callbacks.
	status, ending string
	code           int
	// late is the delay before the HTTP response. wait is the delay before the status
	// callbacks.
	late, wait time.Duration
	// unlisted is how long a new SMS takes to appear in the account's message list.
	unlisted time.Duration
	// receipts replaces the status callbacks of an SMS that another gateway accepted.
	receipts []gatewayReceipt
}

var (
	e164        = lazyregexp.New(`^\+[1-9][0-9]{6,14}$`)
	shortCode   = lazyregexp.New(`^[0-9]{3,8}$`)
	serviceID   = lazyregexp.New(`^MG[0-9a-fA-F]{32}$`)
	alphaSender = lazyregexp.New(`^[A-Za-z0-9 +_&-]*[A-Za-z][A-Za-z0-9 +_&-]*$`)
)

// validateSMS returns Twilio's error response, or nil if m is valid.
func validateSMS(m *text, form url.Values, from string) *response {
	code := 0
	seconds, err := strconv.Atoi(form.Get("ValidityPeriod"))
	_, badURL := serverurl.ParseEndpoint(m.callback)
	switch {
	case m.to == "":
		code = 21604
	case m.from == "" && m.service == "":
		code = 21603
	case m.body == "":
		code = 21602
	case len(utf16.Encode([]rune(m.body))) > 1600 || !utf8.ValidString(m.body):
		code = 21617
	case !e164.MatchString(m.to):
		code = 21211
	case form.Has("ValidityPeriod") && (err != nil || seconds < 1 || seconds > 36000):
		code = 21624
	case m.callback != "" && errors.Is(badURL, serverurl.ErrNotHTTP):
		code = 21609
	case m.service != "" && !serviceID.MatchString(m.service):
		code = 21701
	case twilioTo[m.to] != 0:
		code = twilioTo[m.to]
	case m.service != "":
	case twilioSenders[m.from] != 0:
		code = twilioSenders[m.from]
	case alphaSender.MatchString(m.from) && len(m.from) <= 11 && !strings.HasPrefix(m.from, "MG"):
	case !e164.MatchString(m.from) && !shortCode.MatchString(m.from):
		code = 21212
	case m.from != from:
		code = 21659
	}
	if code == 0 {
		return nil
	}
	return twilioErrorResponse(code)
}

// twilioSegments returns the number of SMS segments in body, encoded as GSM-7
// if possible and UTF-16 otherwise. Escape sequences and surrogate pairs are
// never split across segments.
func twilioSegments(body string) int {
	const basic = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./0123456789:;<=>?¡ABCDEFGHIJKLMNOPQRSTUVWXYZÄÖÑÜ§¿abcdefghijklmnopqrstuvwxyzäöñüà"
	var sizes []int
	alone, long := 160, 153
	for _, r := range body {
		switch {
		case strings.ContainsRune(basic, r):
			sizes = append(sizes, 1)
		case strings.ContainsRune("^{}\\[~]|€", r):
			sizes = append(sizes, 2)
		default:
			alone, long, sizes = 70, 67, nil
		}
		if alone == 70 {
			break
		}
	}
	if alone == 70 {
		for _, r := range body {
			sizes = append(sizes, utf16.RuneLen(r))
		}
	}
	sum := 0
	for _, n := range sizes {
		sum += n
	}
	if sum <= alone {
		return 1
	}
	n, left := 1, long
	for _, size := range sizes {
		if left < size {
			n, left = n+1, long
		}
		left -= size
	}
	return n
}

// twilioTime formats t as RFC 2822 in GMT. It returns nil for the zero time.
func twilioTime(t time.Time) *string {
	if t.IsZero() {
		return nil
	}
	s := t.UTC().Format("Mon, 02 Jan 2006 15:04:05 +0000")
	return &s
}

func (t *twilioServer) encodeMessage(m *text) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	b, err := json.Marshal(t.messageFields(m))
	if err != nil {
		panic(err) // strings and numbers always encode
	}
	return b
}

// messageFields returns m's API fields. The caller must hold t.mu.
func (t *twilioServer) messageFields(m *text) map[string]any {
	account := t.s.files.TwilioAccountSID
	r := map[string]any{
		"sid": m.sid, "account_sid": account, "to": m.to, "from": nil, "body": m.body, "status": m.status,
		"num_segments": fmt.Sprint(twilioSegments(m.body)), "num_media": "0", "direction": "outbound-api", "error_code": nil, "error_message": nil,
		"price": nil, "price_unit": "USD", "api_version": "2010-04-01", "messaging_service_sid": nil,
		"date_created": twilioTime(m.created), "date_updated": twilioTime(m.created), "date_sent": twilioTime(m.sent),
		"uri": twilioPrefix + account + "/Messages/" + m.sid + ".json",
	}
	if m.from != "" {
		r["from"] = m.from
	}
	if m.service != "" {
		r["messaging_service_sid"] = m.service
	}
	if m.code != 0 {
		r["error_code"] = m.code
	}
	return r
}

// handleList serves the account's messages, newest first, filtered by To, From and
// DateSent.
func (t *twilioServer) handleList(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	size := 50
	if n, err := strconv.Atoi(q.Get("PageSize")); err == nil && n > 0 {
		size = min(n, 1000)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	found := []map[string]any{}
	var next any
	from := q.Get("PageToken")
	for i := len(t.texts) - 1; i >= 0; i-- {
		m := t.texts[i]
		if from != "" {
			if m.sid == from {
				from = ""
			}
			continue
		}
		if !m.matchesQuery(q) {
			continue
		}
		if len(found) == size {
			q.Set("PageToken", fmt.Sprint(found[size-1]["sid"]))
			next = r.URL.Path + "?" + q.Encode()
			break
		}
		found = append(found, t.messageFields(m))
	}
	writeJSON(w, map[string]any{"messages": found, "page_size": size, "next_page_uri": next, "uri": r.URL.RequestURI()})
}

// matchesQuery reports whether m belongs in the message list for query q. A fault can hide a
// new message for a while, and an unsent message never matches a DateSent filter.
func (m *text) matchesQuery(q url.Values) bool {
	if time.Since(m.created) < m.unlisted {
		return false
	}
	day := m.sent.UTC().Format(time.DateOnly)
	if m.sent.IsZero() && (q.Has("DateSent") || q.Has("DateSent>") || q.Has("DateSent<")) {
		return false
	}
	date := func(name string) string { v, _, _ := strings.Cut(q.Get(name), "T"); return v }
	return (!q.Has("To") || q.Get("To") == m.to) && (!q.Has("From") || q.Get("From") == m.from) &&
		(!q.Has("DateSent") || date("DateSent") == day) && (!q.Has("DateSent>") || date("DateSent>") <= day) && (!q.Has("DateSent<") || date("DateSent<") >= day)
}
