package simulate

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxPushBody is the body size that a push service must support (RFC 8030
// section 7.2).
const maxPushBody = 4096

// Values of errno in Mozilla's error responses.
// https://mozilla-services.github.io/autopush-rs/errors.html
const (
	errnoUnknownURL    = 102
	errnoTooLarge      = 104
	errnoGone          = 106
	errnoBadToken      = 109
	errnoBadEncryption = 110
	errnoNoTTL         = 111
	errnoBadTTL        = 112
	errnoBadTopic      = 113
)

// handleWebPush receives a message like Mozilla's push service (RFC 8030 section 5)
// and decrypts it immediately. It rejects undecryptable messages, which a real
// browser would drop silently.
func (s *Server) handleWebPush(w http.ResponseWriter, r *http.Request) {
	h := r.Header
	token := strings.TrimPrefix(r.URL.Path, pushPath)
	b, known := s.push.browserForToken(token, r.Host)
	address := "https://" + r.Host + r.URL.Path
	if known {
		address = b.endpoint
	}
	f := s.faults.takeMatching(requestAttrs{channel: channelWebPush, address: address, path: r.URL.Path, delivery: h.Get("X-Delivery"), typ: h.Get("X-Type"), stage: StageDot})
	if f != nil && f.Kind == FaultDropBefore {
		hijack(w).Close()
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxPushBody))
	tooBig := new(http.MaxBytesError)
	if err != nil && !errors.As(err, &tooBig) {
		return // incomplete request
	}
	fence, _ := strconv.ParseInt(h.Get("X-Attempt"), 10, 64) // 0 if the header is missing
	e := &Entry{Time: time.Now(), Channel: channelWebPush, Address: address, Delivery: h.Get("X-Delivery"), Fence: fence,
		Type: h.Get("X-Type"), CollapseID: h.Get("Topic"), MayTakeEffect: true}
	e.setPayloadFields(body)
	m := &message{Request: r, body: body, tooBig: err != nil}
	if refused := s.validateAndDecryptPush(b, m, e); refused != nil {
		e.MayTakeEffect = refused.mayTakeEffect()
		s.logAndWriteResponse(w, e, refused, writeWebPushResponse)
		return
	}
	e.TookEffect = true
	ok := &response{status: http.StatusCreated, location: b.origin + "/m/" + hex.EncodeToString(randomBytes(16))}
	if f != nil {
		s.injectHTTPFault(w, r, e, f, ok, writeWebPushResponse)
		return
	}
	s.logAndWriteResponse(w, e, ok, writeWebPushResponse)
}

// message is a Web Push request with up to maxPushBody bytes of its body.
type message struct {
	*http.Request
	body   []byte
	tooBig bool
}

// validateAndDecryptPush validates and decrypts m and fills in e. It returns an error
// response or nil.
func (s *Server) validateAndDecryptPush(b *browser, m *message, e *Entry) *response {
	switch {
	case m.Method != http.MethodPost:
		return apnsError(http.StatusMethodNotAllowed, "Method not allowed")
	case b == nil:
		return pushErrorResponse(http.StatusNotFound, errnoUnknownURL, "Unknown subscription: get one from the simulator with POST "+subscribePath)
	case s.push.isUnsubscribed(b.token):
		return pushErrorResponse(http.StatusGone, errnoGone, "No such subscription")
	}
	var err error
	if e.Account, err = b.checkVAPID(m.Header.Get("Authorization"), e.Time); err != nil {
		return pushErrorResponse(http.StatusUnauthorized, errnoBadToken, err.Error())
	}
	if refused := checkPushHeaders(m); refused != nil || len(m.body) == 0 {
		return refused // an empty message is valid and needs no decryption
	}
	if m.Header.Get("Content-Encoding") != "aes128gcm" {
		return pushErrorResponse(http.StatusBadRequest, errnoBadEncryption, "Unknown Content-Encoding header: must be aes128gcm")
	}
	text, err := decrypt(m.body, b.key, b.auth)
	if err != nil {
		return pushErrorResponse(http.StatusBadRequest, errnoBadEncryption, err.Error())
	}
	e.setPayloadFields(text)
	e.Text = string(text)
	// Without a Topic, the browser replaces a displayed notification that has the same tag.
	if shown := (struct{ Tag string }{}); e.CollapseID == "" && json.Unmarshal(text, &shown) == nil {
		e.CollapseID = shown.Tag
	}
	s.reportHTTPRequest(channelWebPush, m.Request, text)
	return nil
}

func checkPushHeaders(m *message) *response {
	h := m.Header
	ttl, topic, urgency := h.Get("TTL"), h.Get("Topic"), h.Get("Urgency")
	switch {
	case m.tooBig:
		return pushErrorResponse(http.StatusRequestEntityTooLarge, errnoTooLarge, "This message is intended for a constrained device and is limited in size")
	case ttl == "":
		return pushErrorResponse(http.StatusBadRequest, errnoNoTTL, "Missing TTL value")
	case !isNonNegativeInt(ttl), len(ttl) > len("2592000") || len(ttl) == len("2592000") && ttl > "2592000": // 30 days
		return pushErrorResponse(http.StatusBadRequest, errnoBadTTL, "Invalid TTL value")
	case len(h.Values("Topic")) > 0 && !isTopic(topic):
		return pushErrorResponse(http.StatusBadRequest, errnoBadTopic, "Invalid Topic value")
	case len(h.Values("Urgency")) > 0 && !slices.Contains([]string{"very-low", "low", "normal", "high"}, urgency):
		return pushErrorResponse(http.StatusBadRequest, 0, "Invalid Urgency value")
	}
	return nil
}

// isTopic reports whether s is a valid Topic header, the Web Push collapse ID: 1 to 32
// base64url characters (RFC 8030 section 5.4). Like Apple's service, it rejects values
// that cannot be decoded as base64url.
func isTopic(s string) bool {
	_, err := base64.RawURLEncoding.DecodeString(s)
	return err == nil && s != "" && len(s) <= 32
}

// setPayloadFields stores the hash of a push payload in e. If the payload is JSON, it also
// stores the id and title fields.
func (e *Entry) setPayloadFields(text []byte) {
	sum := sha256.Sum256(text)
	e.BodyHash = hex.EncodeToString(sum[:])
	var response struct{ ID, Title string }
	if json.Unmarshal(text, &response) == nil {
		e.EffectKey, e.Title = response.ID, response.Title
	}
}

func pushErrorResponse(status, errno int, message string) *response {
	return &response{status: status, errno: errno, reason: message}
}

// writeWebPushResponse writes a response in the format of Mozilla's push service. If a.reason is
// a number, it is sent as the error number (errno).
func writeWebPushResponse(w http.ResponseWriter, a *response) {
	if a.html {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(a.status)
		_, _ = w.Write(a.body()) // the client may have disconnected
		return
	}
	if a.status/100 == 2 {
		w.WriteHeader(a.status)
		return
	}
	said := struct {
		Code    int    `json:"code"`
		Errno   *int   `json:"errno"`
		Error   string `json:"error"`
		Message string `json:"message"`
	}{a.status, nil, http.StatusText(a.status), a.reason}
	if n, err := strconv.Atoi(strings.TrimSpace(a.reason)); err == nil {
		said.Errno = &n
	} else if a.errno != 0 {
		said.Errno = &a.errno
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	_ = json.NewEncoder(w).Encode(said) // the client may have disconnected
}
