package webpush

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/providertext"
)

// maxTTL is the longest that a push service may keep a message for an offline browser.
// Four weeks is Google's limit; Mozilla and Apple allow 30 days.
const maxTTL = 4 * 7 * 24 * time.Hour

// Sender implements [channels.Channel] for one account.
type Sender struct {
	client  *http.Client
	account channels.AccountConfig
	subject string
	key     *ecdsa.PrivateKey
	// public is the VAPID public key in base64url.
	public string
	// via, if set, is a proxy or simulator that receives every request. The Host header
	// and the authentication token still name the original push service.
	via    *url.URL
	tokens *vapid
}

// New validates cfg and returns a Sender, which connects on first use.
func New(cfg Config) (*Sender, error) {
	if wrong := cfg.Validate(); len(wrong) > 0 {
		return nil, wrong[0]
	}
	key, err := cfg.loadKey()
	if err != nil {
		return nil, fmt.Errorf("the VAPID key %w", err)
	}
	hc, err := channels.NewURLClient(cfg.AccountConfig)
	if err != nil {
		return nil, err
	}
	s := &Sender{
		client:  hc,
		account: cfg.AccountConfig,
		tokens:  &vapid{},
		subject: cfg.Subject,
		public:  base64.RawURLEncoding.EncodeToString(key.PublicKey().Bytes()),
	}
	if s.key, err = ecdsa.ParseRawPrivateKey(elliptic.P256(), key.Bytes()); err != nil {
		return nil, fmt.Errorf("read the VAPID key: %w", err)
	}
	if cfg.Endpoint != "" {
		s.via, _ = url.Parse(cfg.Endpoint) // Validate has reported any errors
	}
	return s, nil
}

// Close closes idle connections.
func (s *Sender) Close() error {
	s.client.CloseIdleConnections()
	return nil
}

// Check verifies locally that the account's key can sign. It makes no request, because push
// services cannot test credentials without delivering a message.
func (s *Sender) Check(context.Context) error {
	point, err := s.key.PublicKey.Bytes()
	if err != nil || base64.RawURLEncoding.EncodeToString(point) != s.public {
		return errors.New("the VAPID public key does not match the private key")
	}
	_, err = s.signAuthorization("https://push.example.com", time.Now())
	return err
}

// Send makes at most one request and classifies the response.
func (s *Sender) Send(ctx context.Context, c *channels.Call) channels.Result {
	d := c.Delivery
	text, ok := buildPlaintext(d)
	if !ok {
		return adapter.Rejected(notifier.ReasonBadContent, "the stored content is not a push notification")
	}
	endpoint, err := parseEndpoint(d.Address.Value)
	if err != nil || (Kind{}).CheckAddress(d.Address) != nil {
		return adapter.Rejected(notifier.ReasonInvalidAddress, "the address is not a subscription")
	}
	if isUnresolvable(endpoint) {
		c.Guard.ProveUnsent()
		return channels.Result{Outcome: dead, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "the browser subscribed without a push service"}
	}
	req, err := s.newRequest(channels.WithGuard(ctx, c.Guard), c, endpoint, text)
	if err != nil {
		return channels.TransportResult(err, c.Guard)
	}
	a, err := adapter.Do(s.client, req, c.Guard)
	if a == nil {
		return adapter.URLResult(err, c.Guard)
	}
	redactor := providertext.Redactor{Delivery: d, Credentials: req.Header.Values("Authorization")}
	res := s.account.VerifyRejection(classifyResponse(a, redactor, time.Now()), a, isServiceError)
	if res.Reason == notifier.ReasonBadCredentials {
		s.tokens.evictRejected(endpoint.Scheme+"://"+endpoint.Host, time.Now())
	}
	return res
}

// newRequest returns the request that delivers plaintext to a subscription (RFC 8030 section 5).
func (s *Sender) newRequest(ctx context.Context, c *channels.Call, endpoint *url.URL, plaintext []byte) (*http.Request, error) {
	d, now := c.Delivery, time.Now()
	body, err := encrypt(plaintext, d.Address.Keys)
	if err != nil {
		return nil, fmt.Errorf("encrypt the message: %w", err)
	}
	authorization, err := s.tokens.authorization(endpoint.Scheme+"://"+endpoint.Host, now, s.signAuthorization)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{
		"Authorization": {authorization}, "User-Agent": {"notifier"},
		"Content-Encoding": {"aes128gcm"}, "Content-Type": {"application/octet-stream"},
		"Ttl": {strconv.Itoa(ttlSeconds(d.ExpiresAt, now))}, "Urgency": {adapter.WebPushUrgency(d.Lane.Priority, isVisible(d.Content))},
	}
	// Google keeps only four topics for an offline browser, so a topic per message would lose messages.
	if d.Collapses() {
		req.Header.Set("Topic", adapter.WebPushTopic(d))
	}
	if s.via != nil {
		req.URL.Scheme, req.URL.Host = s.via.Scheme, s.via.Host
		adapter.SetAttemptHeaders(req.Header, c)
	}
	return req, nil
}

// ttlSeconds returns the seconds until expiry, up to maxTTL. Zero means deliver
// immediately or discard (RFC 8030 section 5.2).
func ttlSeconds(expires, now time.Time) int {
	return int(min(max(expires.Sub(now), 0), maxTTL) / time.Second)
}

// isUnresolvable reports whether an endpoint's host is under .invalid, which never resolves (RFC 6761 section 6.4).
// Some versions of Edge subscribe with such a host. A failed DNS lookup proves nothing, because it may be transient.
func isUnresolvable(endpoint *url.URL) bool {
	return strings.HasSuffix(strings.TrimSuffix(endpoint.Hostname(), "."), ".invalid")
}
