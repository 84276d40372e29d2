package simulate

import (
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
)

const (
	// pushHost is the default host of subscription endpoints. It does not resolve,
	// so only accounts configured for the simulator can send to them.
	pushHost = "push.simulated.example"
	// pushPath is the path prefix of every subscription URL. The rest of the path
	// identifies the subscription.
	pushPath      = "/wpush/v2/"
	subscribePath = "/_simulate/webpush/subscribe"
	maxSubscribe  = 1 << 16
)

// PushKeys holds the browser's public key and authentication secret, which a sender
// needs to encrypt Web Push messages.
type PushKeys struct {
	P256dh string `json:"p256dh"`
	Auth   string `json:"auth"`
}

// Subscription is a simulated browser's PushSubscription.
type Subscription struct {
	Endpoint       string   `json:"endpoint"`
	ExpirationTime *int64   `json:"expirationTime"`
	Keys           PushKeys `json:"keys"`
}

// pushService simulates a Web Push service and its browsers. It does not store
// subscriptions. Instead, each subscription URL ends in a token from which the
// browser's keys can be derived again.
type pushService struct {
	seed []byte
	mu   sync.Mutex
	dead map[string]bool // tokens unsubscribed since startup
}

func newPushService(seed string) *pushService {
	return &pushService{seed: []byte(seed), dead: map[string]bool{}}
}

// The token at the end of a subscription URL consists of a host byte, a hash of the browser name, a hash of the
// sender's public key, and a MAC. The host byte selects a fictitious name (pushAtHost) or the simulator's own
// address (pushDirect).
const (
	pushAtHost   = 0
	pushDirect   = 1
	pushNameLen  = 16
	pushOwnerLen = 16
	pushMACLen   = 16
	pushBodyLen  = 1 + pushNameLen + pushOwnerLen
)

// browser is a subscription with its private keys.
type browser struct {
	token    string
	endpoint string
	origin   string
	bound    bool // accepts pushes only from the sender whose key hash is in owner
	owner    [pushOwnerLen]byte
	key      *ecdh.PrivateKey
	auth     []byte
}

// subscriptionToken returns the last path segment of a subscription URL. It is deterministic.
func (p *pushService) subscriptionToken(form byte, name string, owner []byte) string {
	body := []byte{form}
	sum := sha256.Sum256([]byte(name))
	body = append(body, sum[:pushNameLen]...)
	body = append(body, hashSenderKey(owner)...)
	return base64.RawURLEncoding.EncodeToString(append(body, p.mac(body)...))
}

// hashSenderKey returns a truncated hash of publicKey, or zeros if the key is
// empty.
func hashSenderKey(publicKey []byte) []byte {
	if len(publicKey) == 0 {
		return make([]byte, pushOwnerLen)
	}
	sum := sha256.Sum256(publicKey)
	return sum[:pushOwnerLen]
}

func (p *pushService) mac(body []byte) []byte {
	m := hmac.New(sha256.New, p.seed)
	m.Write(body)
	return m.Sum(nil)[:pushMACLen]
}

// browserForToken reconstructs a simulated browser from its subscription token. It returns
// false if this simulator did not issue the token. host is the request's Host header,
// used to rebuild URLs that point directly at the simulator.
func (p *pushService) browserForToken(token, host string) (*browser, bool) {
	if token == sampleToken {
		return newSampleBrowser()
	}
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(raw) != pushBodyLen+pushMACLen || !hmac.Equal(raw[pushBodyLen:], p.mac(raw[:pushBodyLen])) {
		return nil, false
	}
	b := &browser{token: token, origin: "https://" + pushHost}
	if raw[0] == pushDirect {
		b.origin = "http://" + host
	}
	b.endpoint = b.origin + pushPath + token
	copy(b.owner[:], raw[1+pushNameLen:])
	b.bound = b.owner != [pushOwnerLen]byte{}
	if err := p.deriveKeys(b, raw[:pushBodyLen]); err != nil {
		return nil, false
	}
	return b, true
}

// sampleToken identifies the subscription in the dashboard's sample requests, which every simulator accepts.
const sampleToken = "example"

// newSampleBrowser returns the browser of sampleToken. Its keys are those of RFC 8291, section 5.
func newSampleBrowser() (*browser, bool) {
	const origin = "https://push.example.com"
	scalar, _ := base64.RawURLEncoding.DecodeString("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94") // the constants are valid
	auth, _ := base64.RawURLEncoding.DecodeString("BTBZMqHH6r4Tts7J_aSIgg")
	key, err := ecdh.P256().NewPrivateKey(scalar)
	return &browser{token: sampleToken, endpoint: origin + pushPath + sampleToken, origin: origin, key: key, auth: auth}, err == nil
}

func (p *pushService) deriveKeys(b *browser, body []byte) (err error) {
	if b.auth, err = hkdf.Key(sha256.New, p.seed, body, "auth", 16); err != nil {
		return err
	}
	for i := 0; ; i++ {
		// Rarely, the derived number is too large for a P-256 private key, and the loop derives another.
		scalar, err := hkdf.Key(sha256.New, p.seed, body, fmt.Sprint("p256dh", i), 32)
		if err != nil {
			return err
		}
		if b.key, err = ecdh.P256().NewPrivateKey(scalar); err == nil || i > 8 {
			return err
		}
	}
}

func (b *browser) subscription() Subscription {
	return Subscription{Endpoint: b.endpoint, Keys: PushKeys{
		P256dh: base64.RawURLEncoding.EncodeToString(b.key.PublicKey().Bytes()),
		Auth:   base64.RawURLEncoding.EncodeToString(b.auth),
	}}
}

// Subscription returns the Web Push subscription of the named simulated browser. The
// subscription accepts only pushes signed with Files.VAPIDPrivateKey, and stays the
// same across calls and restarts.
func (s *Server) Subscription(name string) Subscription {
	owner, err := base64.RawURLEncoding.DecodeString(s.files.VAPIDPublicKey)
	if err != nil {
		panic(err) // Init generated a valid key
	}
	b, _ := s.push.browserForToken(s.push.subscriptionToken(pushAtHost, name, owner), "")
	return b.subscription()
}

// handleSubscribe handles POST /_simulate/webpush/subscribe, which simulates
// pushManager.subscribe. All fields are optional. "name" selects a browser and
// defaults to a new one. "applicationServerKey" restricts the subscription to a
// VAPID key. "direct" uses the simulator's plain HTTP address in the endpoint,
// for senders that cannot override the host.
func (s *Server) handleSubscribe(w http.ResponseWriter, r *http.Request) {
	var ask struct {
		Name   string `json:"name"`
		Key    string `json:"applicationServerKey"`
		Direct bool   `json:"direct"`
	}
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSubscribe))
	d.DisallowUnknownFields()
	if err := d.Decode(&ask); err != nil && !errors.Is(err, io.EOF) {
		http.Error(w, "read the request: "+err.Error()+"; expected {\"name\": \"ann\", \"applicationServerKey\": \"B…\", \"direct\": false}", http.StatusBadRequest)
		return
	}
	owner, err := base64.RawURLEncoding.DecodeString(ask.Key)
	if err == nil && ask.Key != "" {
		_, err = ecdh.P256().NewPublicKey(owner)
	}
	if err != nil {
		http.Error(w, "applicationServerKey is not a public key: must be 65 bytes in base64url", http.StatusBadRequest)
		return
	}
	if ask.Name == "" {
		ask.Name = string(randomBytes(16))
	}
	form := byte(pushAtHost)
	if ask.Direct {
		form = pushDirect
	}
	b, ok := s.push.browserForToken(s.push.subscriptionToken(form, ask.Name, owner), r.Host)
	if !ok {
		http.Error(w, "cannot create the subscription", http.StatusInternalServerError)
		return
	}
	s.push.setUnsubscribed(b.token, false)
	writeJSON(w, b.subscription())
}

// handleUnsubscribe handles DELETE /_simulate/webpush/subscriptions/{token}, where
// token is the endpoint's last path segment. It disables the subscription until
// the browser resubscribes or the simulator restarts.
func (s *Server) handleUnsubscribe(w http.ResponseWriter, r *http.Request) {
	token := r.PathValue("token")
	if _, ok := s.push.browserForToken(token, r.Host); !ok {
		http.Error(w, "subscription not found", http.StatusNotFound)
		return
	}
	s.push.setUnsubscribed(token, true)
	w.WriteHeader(http.StatusNoContent)
}

func (p *pushService) setUnsubscribed(token string, dead bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if dead {
		p.dead[token] = true
		return
	}
	delete(p.dead, token)
}

func (p *pushService) isUnsubscribed(token string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead[token]
}
