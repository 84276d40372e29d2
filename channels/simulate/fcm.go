package simulate

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// maxFCMBody limits the request body. maxFCMPayload limits the message inside it.
const maxFCMBody = 64 << 10

// fcmServer simulates FCM's HTTP v1 API and its OAuth token endpoint.
type fcmServer struct {
	srv      *Server
	project  string
	key      *rsa.PublicKey
	account  serviceAccount
	tls      *tls.Config
	plain    http.Handler // serves HTTP/1.1 clients
	issuedMu sync.Mutex
	issued   map[string]time.Time // access token → expiry
}

func newFCMServer(s *Server, account serviceAccount, cert tls.Certificate) (*fcmServer, error) {
	key, err := account.publicKey()
	if err != nil {
		return nil, err
	}
	f := &fcmServer{srv: s, project: account.ProjectID, key: key, account: account, issued: map[string]time.Time{}, tls: &tls.Config{
		Certificates: []tls.Certificate{cert}, NextProtos: []string{"h2", "http/1.1"}, MinVersion: tls.VersionTLS12,
	}}
	f.plain = http1{s, f}
	return f, nil
}

func (s *fcmServer) serveConn(nc net.Conn) {
	c := tls.Server(nc, s.tls)
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return
	}
	if err := c.Handshake(); err != nil {
		return
	}
	if err := c.SetDeadline(time.Time{}); err != nil {
		return
	}
	if c.ConnectionState().NegotiatedProtocol == "h2" {
		newH2Conn(s.srv, s, c).serve()
		return
	}
	serveHTTP1(c, s.plain)
}

// rememberRejection does nothing because FCM keeps no per-connection state.
func (s *fcmServer) rememberRejection(*push, *provider, *response) {}

func (s *fcmServer) maxBody() int { return maxFCMBody }

// requestAttrs returns the request attributes that faults are matched against. For a push, it
// returns false until the body has arrived, because the body contains the device
// token.
func (s *fcmServer) requestAttrs(p *push) (requestAttrs, bool) {
	if p.path == tokenPath {
		return requestAttrs{channel: channelFCMToken, stage: StageDot}, true
	}
	var request struct {
		Message struct {
			Token string `json:"token"`
			FID   string `json:"fid"`
		} `json:"message"`
	}
	if p.whole {
		_ = json.Unmarshal(p.body, &request) // invalid JSON leaves the address empty
	}
	if request.Message.Token == fcmCheckToken {
		return requestAttrs{channel: channelFCM, liveCheck: true}, true
	}
	return requestAttrs{channel: channelFCM, address: cmp.Or(request.Message.Token, request.Message.FID), delivery: p.headers["x-delivery"], typ: p.headers["x-type"], stage: StageDot}, p.whole
}

// mayTakeEffect returns false for FCM errors that guarantee that nothing was delivered
// and are safe to retry, later or with new credentials. It returns true for 503, which
// FCM can send after accepting the message.
func (s *fcmServer) mayTakeEffect(a *response) bool {
	switch a.status {
	case http.StatusBadRequest:
		return a.cause == nil || a.cause.mayTakeEffect()
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusProxyAuthRequired, http.StatusTooManyRequests:
		return false
	case http.StatusForbidden:
		return a.reason == senderMismatch
	case http.StatusNotFound:
		return a.reason == unregistered
	}
	return true
}

var sendPath = lazyregexp.New(`^/v1/projects/([^/]+)/messages:send$`)

func (s *fcmServer) handleRequest(p *push, _ *provider, now time.Time) (*Entry, *response) {
	if p.path == tokenPath {
		p.unlogged = true
		return &Entry{}, s.grantToken(p, now)
	}
	sum := sha256.Sum256(p.body)
	fence, _ := strconv.ParseInt(p.headers["x-attempt"], 10, 64) // 0 if the header is missing
	e := &Entry{Time: now, Channel: channelFCM, Delivery: p.headers["x-delivery"], Fence: fence, BodyHash: hex.EncodeToString(sum[:])}
	a := s.authorizeRequest(p, e, now)
	if a == nil {
		a = s.validateMessage(p, e)
	}
	e.MayTakeEffect = e.MayTakeEffect && s.mayTakeEffect(a)
	e.TookEffect = e.MayTakeEffect && a.status == http.StatusOK
	return e, a
}

// authorizeRequest checks the method, path, access token and project. It returns an error
// response or nil.
func (s *fcmServer) authorizeRequest(p *push, e *Entry, now time.Time) *response {
	e.MayTakeEffect = true
	path := sendPath.FindStringSubmatch(p.path)
	if path == nil || p.method != http.MethodPost {
		return &response{status: http.StatusNotFound, html: true}
	}
	e.Account = path[1]
	scheme, token, _ := strings.Cut(p.headers["authorization"], " ")
	switch {
	case token == "" || !strings.EqualFold(scheme, "bearer"):
		return fcmError(http.StatusUnauthorized, "", "Request is missing required authentication credential.")
	case !s.isValidToken(token, now):
		return fcmError(http.StatusUnauthorized, "", "Request had invalid authentication credentials.")
	case path[1] != s.project:
		return fcmError(http.StatusForbidden, "", fmt.Sprintf("Permission 'cloudmessaging.messages.create' denied on project %q (or it may not exist).", path[1]))
	}
	return nil
}

// validateMessage validates the message, fills in e and returns the response.
func (s *fcmServer) validateMessage(p *push, e *Entry) *response {
	if p.size > len(p.body) {
		return fcmError(http.StatusBadRequest, invalidArgument, "Request payload size exceeds the limit.")
	}
	m, refused := parseFCMRequest(p.body)
	if refused != nil {
		return refused
	}
	e.MayTakeEffect = !m.validateOnly
	e.Address, e.EffectKey, e.CollapseID, e.Title, e.BodyHash = m.target, m.effectKey, m.tag, m.title, m.hash
	if refused := m.check(); refused != nil {
		return refused
	}
	return s.successResponse(m.validateOnly)
}

func (s *fcmServer) successResponse(dry bool) *response {
	id := "fake_message_id" // FCM's ID for a dry run
	if !dry {
		var b [8]byte
		_, _ = rand.Read(b[:]) // never returns an error
		id = fmt.Sprintf("0:%d%%%x", time.Now().UnixMicro(), b)
	}
	return &response{status: http.StatusOK, payload: mustJSON(map[string]string{"name": "projects/" + s.project + "/messages/" + id})}
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // callers pass only encodable values
	}
	return b
}
