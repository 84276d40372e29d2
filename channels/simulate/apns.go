package simulate

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits of APNs ("Sending notification requests to APNs").
const (
	maxPayload     = 4096
	maxVoIPPayload = 5120
	maxCollapseID  = 64
)

type apnsServer struct {
	srv      *Server
	files    Files
	key      *ecdsa.PublicKey
	tls      *tls.Config
	verified sync.Map // provider token → issue time
}

func newAPNsServer(s *Server, key *ecdsa.PublicKey, cert tls.Certificate) *apnsServer {
	return &apnsServer{srv: s, files: s.files, key: key, tls: &tls.Config{
		Certificates: []tls.Certificate{cert}, NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS12,
	}}
}

// serveConn serves one connection. Like APNs, it requires HTTP/2.
func (s *apnsServer) serveConn(nc net.Conn) {
	c := tls.Server(&burstConn{Conn: nc, in: bufio.NewReaderSize(nc, 1<<16)}, s.tls)
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return
	}
	if err := c.Handshake(); err != nil || c.ConnectionState().NegotiatedProtocol != "h2" {
		return
	}
	if err := c.SetDeadline(time.Time{}); err != nil {
		return
	}
	newH2Conn(s.srv, s, c).serve()
}

func (p *push) token() string {
	token, _ := strings.CutPrefix(p.path, "/3/device/")
	return token
}

func (s *apnsServer) requestAttrs(p *push) (requestAttrs, bool) {
	if isAPNsCheck(p) {
		return requestAttrs{channel: channelAPNs, liveCheck: true}, true
	}
	return requestAttrs{channel: channelAPNs, address: p.token(), delivery: p.headers["x-delivery"], typ: p.headers["x-type"], stage: StageDot}, true
}

func (s *apnsServer) maxBody() int { return maxVoIPPayload }

func (s *apnsServer) mayTakeEffect(a *response) bool {
	return a.mayTakeEffect() && (a.status != 404 || a.reason == "BadPath") // a 404 without the reason BadPath simulates a wrong endpoint
}

func (s *apnsServer) faultResponse(f *Fault, ok *response) *response { return f.httpResponse(ok) }

// handleRequest validates a complete push and returns its log entry and response.
func (s *apnsServer) handleRequest(p *push, who *provider, now time.Time) (*Entry, *response) {
	e := s.newEntry(p, now)
	a := who.earlierRejection(p)
	if a == nil {
		a = s.validatePush(p, who, now)
	}
	if a != nil {
		e.MayTakeEffect = s.mayTakeEffect(a)
		a.id = p.headers["apns-id"]
		return e, a
	}
	if e.EffectKey == "" {
		e.EffectKey = newUUID()
	}
	e.TookEffect = true
	return e, &response{status: 200, id: e.EffectKey}
}

// response is a provider's HTTP response.
type response struct {
	status     int
	id         string // apns-id
	reason     string
	timestamp  int64 // when the device token became invalid, in Unix milliseconds
	retryAfter string
	html       bool
	location   string
	errno      int       // Web Push error number
	payload    []byte    // replaces the default APNs body
	cause      *response // the response of APNs inside an FCM error
	// failedTicket marks an error that Expo reports with status 200.
	failedTicket bool
}

// accepts reports whether the response confirms the message.
func (a *response) accepts() bool { return a.status == 200 && !a.failedTicket }

// body returns the response body, which is empty for an APNs success.
func (a *response) body() []byte {
	switch {
	case a.html:
		return fmt.Appendf(nil, "<!DOCTYPE html><html><body><h1>%d %s</h1></body></html>", a.status, a.reason)
	case a.payload != nil:
		return a.payload
	case a.status == 200:
		return nil
	case a.timestamp != 0:
		return fmt.Appendf(nil, `{"reason":%q,"timestamp":%d}`, a.reason, a.timestamp)
	default:
		return fmt.Appendf(nil, `{"reason":%q}`, a.reason)
	}
}

func (a *response) String() string {
	if a.reason == "" {
		return strconv.Itoa(a.status)
	}
	return strconv.Itoa(a.status) + " " + a.reason
}

// mayTakeEffect returns false if the response guarantees that nothing was delivered and a retry is safe: rate
// limits, some other transient errors, and account errors such as a wrong signing key.
func (a *response) mayTakeEffect() bool {
	switch a.status {
	case 401, 402, 403, 406, 407, 425, 429:
		return false
	case 503:
		return a.reason != "201" && a.reason != "202" // retryable Web Push errnos
	case 400:
		if strings.HasPrefix(a.reason, "Unauthorized") || strings.HasPrefix(a.reason, "Vapid") || strings.Contains(a.reason, "JWT") {
			return false
		}
		return !strings.HasSuffix(a.reason, "Topic") && a.reason != "TopicDisallowed" && a.reason != "IdleTimeout" ||
			a.reason == "DeviceTokenNotForTopic"
	}
	return true
}

func apnsError(status int, reason string) *response { return &response{status: status, reason: reason} }

// validatePush returns the APNs error for the first check that p fails, or nil.
func (s *apnsServer) validatePush(p *push, who *provider, now time.Time) *response {
	if p.method != "POST" {
		return apnsError(405, "MethodNotAllowed")
	}
	token, ok := strings.CutPrefix(p.path, "/3/device/")
	switch {
	case !ok:
		return apnsError(404, "BadPath")
	case token == "":
		return apnsError(400, "MissingDeviceToken")
	case p.duplicate:
		return apnsError(400, "DuplicateHeaders")
	}
	if status, reason := s.checkToken(who, p.headers["authorization"], now); status != 0 {
		return apnsError(status, reason)
	}
	if reason := s.checkHeaders(p, token); reason != "" {
		return apnsError(400, reason)
	}
	limit := maxPayload
	if p.headers["apns-push-type"] == "voip" {
		limit = maxVoIPPayload
	}
	switch {
	case p.size == 0:
		return apnsError(400, "PayloadEmpty")
	case p.size > limit:
		return apnsError(413, "PayloadTooLarge")
	case !json.Valid(p.body) || p.body[0] != '{':
		// Apple does not document its error for invalid JSON, so PayloadEmpty is a guess.
		return apnsError(400, "PayloadEmpty")
	}
	return nil
}

func (s *apnsServer) checkHeaders(p *push, token string) string {
	h := p.headers
	id, expiration, priority := h["apns-id"], h["apns-expiration"], h["apns-priority"]
	switch {
	case !isDeviceToken(token, h["apns-push-type"]):
		return "BadDeviceToken"
	case h["apns-topic"] == "":
		return "MissingTopic"
	case !s.allowsTopic(h["apns-topic"], h["apns-push-type"]):
		return "TopicDisallowed"
	case id != "" && !isUUID(id):
		return "BadMessageId"
	case len(h["apns-collapse-id"]) > maxCollapseID:
		return "BadCollapseId"
	case expiration != "" && !isNonNegativeInt(expiration):
		return "BadExpirationDate"
	case !isPushType(h["apns-push-type"]):
		return "InvalidPushType"
	case priority != "" && priority != "10" && priority != "5" && priority != "1",
		priority == "10" && h["apns-push-type"] == "background":
		return "BadPriority"
	}
	return ""
}

// topicSuffixes maps each push type to the suffix that must follow the app's bundle ID
// in the apns-topic header, as in "com.example.shop.voip".
// https://developer.apple.com/documentation/usernotifications/sending-notification-requests-to-apns
var topicSuffixes = map[string]string{
	"alert": "", "background": "", "mdm": "", "voip": ".voip", "complication": ".complication", "fileprovider": ".pushkit.fileprovider",
	"location": ".location-query", "liveactivity": ".push-type.liveactivity", "pushtotalk": ".voip-ptt",
	"controls": ".push-type.controls", "widgets": ".push-type.widgets",
}

func isPushType(s string) bool { _, ok := topicSuffixes[s]; return ok }

// allowsTopic reports whether topic is the app's bundle ID plus the suffix for
// pushType. Unknown push types are rejected separately.
func (s *apnsServer) allowsTopic(topic, pushType string) bool {
	return topic == s.files.APNsTopic+topicSuffixes[pushType]
}

// rememberRejection records a rejected authentication token or app ID (apns-topic). Like the real APNs, the
// simulator then rejects that value for the rest of the connection.
func (s *apnsServer) rememberRejection(p *push, who *provider, a *response) {
	about := ""
	switch {
	case a.status == 403 && a.reason != "ExpiredProviderToken":
		about = "authorization"
	case a.status == 400 && (a.reason == "TopicDisallowed" || a.reason == "BadTopic"):
		about = "apns-topic"
	}
	if value := p.headers[about]; value != "" {
		if who.refused == nil {
			who.refused = map[string]response{}
		}
		who.refused[value] = response{status: a.status, reason: a.reason}
	}
}

// earlierRejection returns the error that p's token or app ID already received on this connection, or nil.
func (w *provider) earlierRejection(p *push) *response {
	for _, about := range []string{"authorization", "apns-topic"} {
		if a, ok := w.refused[p.headers[about]]; ok {
			return &a
		}
	}
	return nil
}

// isDeviceToken reports whether s is 32 to 100 hex-encoded bytes, not all zero.
// Apple documents the length as variable. A Live Activity's token can have 256 bytes.
func isDeviceToken(s, pushType string) bool {
	maxBytes := 100
	if pushType == "liveactivity" {
		maxBytes = 256
	}
	b, err := hex.DecodeString(s)
	return err == nil && len(b) >= 32 && len(b) <= maxBytes && strings.Trim(s, "0") != ""
}

func isNonNegativeInt(s string) bool {
	n, err := strconv.ParseInt(s, 10, 64)
	return err == nil && n >= 0
}

// isUUID reports whether s is a UUID in lowercase 8-4-4-4-12 form.
func isUUID(s string) bool {
	if len(s) != 36 || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' || strings.ToLower(s) != s {
		return false
	}
	_, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	return err == nil
}

// newEntry returns the log entry for request p. The response is filled in later.
func (s *apnsServer) newEntry(p *push, now time.Time) *Entry {
	sum := sha256.Sum256(p.body)
	fence, _ := strconv.ParseInt(p.headers["x-attempt"], 10, 64) // 0 if the header is missing
	return &Entry{Time: now, Channel: channelAPNs, Account: p.headers["apns-topic"], Address: p.token(),
		Delivery: p.headers["x-delivery"], Fence: fence, EffectKey: p.headers["apns-id"],
		CollapseID: p.headers["apns-collapse-id"], BodyHash: hex.EncodeToString(sum[:]), Title: alertTitle(p.body), MayTakeEffect: true}
}

// newUUID generates an apns-id for a push that has none. APNs uses uppercase
// only for IDs that it generates.
func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never returns an error
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	h := strings.ToUpper(hex.EncodeToString(b[:]))
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}
