package simulate

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	twilioPath   = "/2010-04-01/"
	twilioPrefix = twilioPath + "Accounts/"
	maxForm      = 64 << 10
)

// twilioServer simulates Twilio's SMS API and status callbacks for one account.
// The message list is in memory and, unlike the log, is lost on restart.
type twilioServer struct {
	s *Server

	mu     sync.Mutex
	texts  []*text // in creation order
	queue  []*text // messages awaiting callbacks
	wake   chan struct{}
	client *http.Client
}

func newTwilioServer(s *Server) *twilioServer {
	t := &twilioServer{s: s, wake: make(chan struct{}, 1),
		client: &http.Client{Timeout: callbackTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	for range callbackWorkers {
		s.wg.Go(t.runCallbacks)
	}
	return t
}

// ServeHTTP handles requests under /2010-04-01/ and /v1/Services, and those of other SMS gateways.
func (t *twilioServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	account := twilioPrefix + t.s.files.TwilioAccountSID
	switch {
	case r.Header.Get("X-Channel") == channelSMS:
		t.serveGateway(w, r)
	case r.URL.Path == account+"/Messages.json" && r.Method == http.MethodPost:
		t.handleSend(w, r)
	case !t.isAuthenticated(r):
		w.Header().Set("WWW-Authenticate", `Basic realm="Twilio API"`)
		t.writeError(w, r, twilioErrorResponse(20003))
	default:
		t.serveQuery(w, r, account)
	}
}

// serveQuery serves the authenticated requests that send no SMS. account is the path of the account.
func (t *twilioServer) serveQuery(w http.ResponseWriter, r *http.Request, account string) {
	// With an API key, the live check lists one message. A lookup also names a recipient.
	isCheck := r.URL.Path == account+".json" || r.URL.RequestURI() == account+"/Messages.json?PageSize=1"
	writeError := func(w http.ResponseWriter, a *response) { t.writeError(w, r, a) }
	if isCheck && t.s.failLiveCheck(w, r, channelSMS, writeError) {
		return
	}
	switch {
	case r.URL.Path == account+".json" && r.Method == http.MethodGet:
		writeJSON(w, map[string]string{"sid": t.s.files.TwilioAccountSID, "friendly_name": "Simulated", "status": "active", "type": "Full"})
	case r.URL.Path == account+"/Messages.json" && r.Method == http.MethodGet:
		t.handleList(w, r)
	case r.URL.Path == account+"/IncomingPhoneNumbers.json":
		writeJSON(w, jsonObject{"incoming_phone_numbers": []jsonObject{{"phone_number": t.s.files.TwilioFrom, "capabilities": jsonObject{"sms": true}}}})
	case r.URL.Path == account+"/SMS/ShortCodes.json":
		writeJSON(w, jsonObject{"short_codes": []jsonObject{}})
	case strings.HasPrefix(r.URL.Path, "/v1/Services"): // every messaging service exists and has the account's number
		writeJSON(w, jsonObject{"phone_numbers": []jsonObject{{"phone_number": t.s.files.TwilioFrom}}})
	case r.URL.Path == account+".json" || r.URL.Path == account+"/Messages.json":
		t.writeError(w, r, &response{status: 405, reason: "20004"})
	default:
		t.writeError(w, r, twilioErrorResponse(20404))
	}
}

func (t *twilioServer) isAuthenticated(r *http.Request) bool {
	user, password, _ := r.BasicAuth()
	f := &t.s.files
	if strings.HasPrefix(user, "SK") {
		// Every API key is a Standard key, which may not read the account.
		readsAccount := r.URL.Path == twilioPrefix+f.TwilioAccountSID+".json"
		return password != "" && password != invalidCredential && !readsAccount
	}
	return subtle.ConstantTimeCompare([]byte(user), []byte(f.TwilioAccountSID))&subtle.ConstantTimeCompare([]byte(password), []byte(f.TwilioAuthToken)) == 1
}

// handleSend handles a request to send an SMS. Faults can match the phone number in the body, so even
// FaultDropBefore reads the body first, and then drops the request without logging it.
func (t *twilioServer) handleSend(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxForm))
	if tooBig := new(http.MaxBytesError); errors.As(err, &tooBig) {
		t.writeError(w, r, &response{status: 413, reason: "20413"})
		return
	} else if err != nil {
		return // incomplete request
	}
	t.s.reportHTTPRequest(channelSMS, r, body)
	form, err := url.ParseQuery(string(body))
	if err != nil {
		form = url.Values{}
	}
	m, e := t.parseMessage(r, form)
	f := t.s.faults.takeMatching(requestAttrs{channel: channelSMS, address: m.to, delivery: e.Delivery, typ: r.Header.Get("X-Type"), stage: StageDot})
	if f != nil && f.Kind == FaultDropBefore {
		hijack(w).Close()
		return
	}
	refused := validateSMS(m, form, t.s.files.TwilioFrom)
	switch {
	case !t.isAuthenticated(r):
		refused = twilioErrorResponse(20003)
	case !strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded"):
		refused = &response{status: 415, reason: "20415"}
	}
	switch {
	case refused != nil:
		e.TookEffect, e.MayTakeEffect = false, twilioMayTakeEffect(refused)
		t.logAndRespond(w, r, e, nil, refused)
	case f != nil:
		t.injectFault(w, r, e, m, f)
	default:
		t.logAndRespond(w, r, e, m, &response{status: 201})
	}
}

func (t *twilioServer) parseMessage(r *http.Request, form url.Values) (*text, *Entry) {
	now := time.Now()
	m := &text{sid: "SM" + hex.EncodeToString(randomBytes(16)), to: form.Get("To"), from: form.Get("From"), service: form.Get("MessagingServiceSid"),
		body: form.Get("Body"), created: now, status: "queued", ending: "delivered", callback: form.Get("StatusCallback")}
	if m.to == twilioUnknownHandset {
		m.ending = "undelivered 30005"
	}
	delivery := r.Header.Get("X-Delivery")
	effect := delivery
	if u, err := url.Parse(m.callback); err == nil && u.Query().Has("delivery") {
		effect = u.Query().Get("delivery")
	}
	if delivery == "" {
		delivery = effect
	}
	same := url.Values{}
	for name, v := range form {
		if name != "ValidityPeriod" { // the remaining TTL differs between attempts
			same[name] = v
		}
	}
	sum := sha256.Sum256([]byte(same.Encode()))
	fence, _ := strconv.ParseInt(r.Header.Get("X-Attempt"), 10, 64) // 0 if the header is missing
	return m, &Entry{Time: now, Channel: channelSMS, Account: t.s.files.TwilioAccountSID, Address: m.to, Delivery: delivery, Fence: fence,
		Type: r.Header.Get("X-Type"), EffectKey: effect, BodyHash: hex.EncodeToString(sum[:]), Title: m.body, Text: m.body, Answer: "201", TookEffect: true, MayTakeEffect: true}
}

// recordRequest writes e to the log and, if the SMS was accepted, adds m to the account's
// message list. It returns false if logging fails.
func (t *twilioServer) recordRequest(e *Entry, m *text) bool {
	if t.s.journal.write(e) != nil {
		return false
	}
	if e.TookEffect && m != nil {
		t.storeMessage(m)
	}
	return true
}

// logAndRespond records the request and responds. It drops the connection if logging
// fails.
func (t *twilioServer) logAndRespond(w http.ResponseWriter, r *http.Request, e *Entry, m *text, a *response) {
	e.Answer = a.String()
	if a.status/100 != 2 {
		if !t.recordRequest(e, m) {
			panic(http.ErrAbortHandler)
		}
		t.writeError(w, r, a)
		return
	}
	made := t.encodeMessage(m) // encode now, while the status is still queued
	if !t.recordRequest(e, m) || m.late > 0 && !t.s.sleep(m.late) {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	_, _ = w.Write(made) // the client may have disconnected
}

func (t *twilioServer) writeError(w http.ResponseWriter, r *http.Request, a *response) {
	if a.retryAfter != "" {
		w.Header().Set("Retry-After", a.retryAfter)
	}
	if a.location != "" {
		w.Header().Set("Location", a.location)
	}
	body := twilioError(a, r.URL.Path)
	w.Header().Set("Content-Type", "application/json")
	if a.html {
		body = a.body()
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(body)
}

func (t *twilioServer) injectFault(w http.ResponseWriter, r *http.Request, e *Entry, m *text, f *Fault) {
	e.TookEffect = f.takesEffect(true)
	m.ending = f.finalSMSStatus()
	if f.losesResponse() {
		m.unlisted = f.Delay
	}
	switch f.Kind {
	case FaultStatus, FaultDeadToken, FaultRedirect:
		a := f.twilioResponse()
		e.TookEffect, e.MayTakeEffect = f.takesEffect(a.status/100 == 2), twilioMayTakeEffect(a)
		t.logAndRespond(w, r, e, m, a)
		return
	case FaultReceipt:
		m.wait = f.Delay
		t.logAndRespond(w, r, e, m, &response{status: 201})
		return
	case FaultDelay:
		m.late = f.Delay
		t.logAndRespond(w, r, e, m, &response{status: 201})
		return
	case FaultHang:
		if e.Answer = "none"; t.recordRequest(e, m) {
			select {
			case <-r.Context().Done():
			case <-t.s.done:
			}
		}
	case FaultTruncate, FaultCutHeaders, FaultMalformed:
		if e.Answer = f.describeCorruption(http.StatusCreated); t.recordRequest(e, m) {
			f.writeCorrupted(w, http.StatusCreated, `{"sid": "SM`)
			return
		}
	case FaultDropReply, FaultDropBefore, FaultRSTStream, FaultGoAway,
		FaultCloseBeforeDot, FaultCloseAfterDot, FaultAcceptThenClose, FaultSlowDot, FaultReply, FaultTerse:
		e.Answer = "none"
		t.recordRequest(e, m) // the connection is dropped even if logging fails
	}
	panic(http.ErrAbortHandler)
}

// losesResponse reports whether f accepts the message but drops or corrupts the
// response.
func (f *Fault) losesResponse() bool {
	return f.Kind == FaultDropReply || f.Kind == FaultTruncate || f.Kind == FaultCutHeaders || f.Kind == FaultMalformed
}

// twilioResponse returns the Twilio response that simulates fault f. For an
// invalid-address fault, f.Reason is a Twilio error code. If the code starts with 3,
// the SMS is accepted with 201 and the error arrives later in a status callback.
func (f *Fault) twilioResponse() *response {
	switch {
	case f.Kind == FaultDeadToken && f.Reason == "":
		return twilioErrorResponse(21211)
	case f.Kind == FaultDeadToken && strings.HasPrefix(f.Reason, "3"):
		return &response{status: 201}
	case f.Kind == FaultDeadToken:
		return &response{status: 400, reason: f.Reason}
	default:
		return f.httpResponse(&response{})
	}
}

// finalSMSStatus returns the final status of an SMS affected by fault f, such as "delivered"
// or "undelivered 30005".
func (f *Fault) finalSMSStatus() string {
	switch {
	case f.Kind == FaultDeadToken && f.Reason != "":
		return "undelivered " + f.Reason
	case f.Kind == FaultReceipt && f.Reason != "":
		return f.Reason
	default:
		return "delivered"
	}
}

// twilioMayTakeEffect returns false for rate limit and account errors, which guarantee
// that no SMS was sent and are safe to retry.
func twilioMayTakeEffect(a *response) bool {
	switch a.status {
	case 401, 402, 403, 404, 407, 429:
		return false
	case 400:
		return !slices.Contains(twilioSenderErrorCodes(), a.reason)
	default:
		return true
	}
}

// twilioSenderErrorCodes returns the error codes caused by the account or sender rather
// than the recipient.
func twilioSenderErrorCodes() []string {
	return []string{
		"21212", "21267", "21470", "21471", "21472", "21601", "21603", "21606", "21607", "21608", "21609", "21611", "21616",
		"21657", "21659", "21660", "21661", "21663", "21701", "21702", "21703", "21704", "21705", "572002", "572005",
	}
}

// twilioError returns an error body. The code is a.reason if that is numeric,
// and 20000 plus the HTTP status otherwise.
func twilioError(a *response, path string) []byte {
	code, err := strconv.Atoi(a.reason)
	if err != nil {
		code = 20000 + a.status
	}
	message := twilioWords[code]
	switch {
	case message == "" && err != nil:
		message = a.reason
	case code == 20404:
		message = "The requested resource " + path + " was not found"
	}
	return fmt.Appendf(nil, `{"code": %d, "message": %q, "more_info": "https://www.twilio.com/docs/errors/%d", "status": %d}`, code, message, code, a.status)
}
