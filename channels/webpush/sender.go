package webpush

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	push "github.com/SherClockHolmes/webpush-go"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// maxTTL is the longest that a push service may keep a message for an offline browser.
// Four weeks is Google's limit; Mozilla and Apple allow 30 days.
const maxTTL = 4 * 7 * 24 * time.Hour

// Sender implements [channels.Channel] for one account.
type Sender struct {
	client  *http.Client
	account channels.AccountConfig
	subject string // without "mailto:", which the library adds
	private string
	public  string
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
		subject: strings.TrimPrefix(cfg.Subject, "mailto:"),
		private: base64.RawURLEncoding.EncodeToString(key.Bytes()),
		public:  base64.RawURLEncoding.EncodeToString(key.PublicKey().Bytes()),
	}
	if cfg.Endpoint != "" {
		if s.via, err = url.Parse(cfg.Endpoint); err != nil {
			return nil, fmt.Errorf("parse endpoint: %w", err)
		}
	}
	return s, nil
}

// Close closes idle connections.
func (s *Sender) Close() error {
	s.client.CloseIdleConnections()
	return nil
}

// Check verifies locally that the account's private and public keys match. It makes no
// request, because push services cannot test credentials without delivering a message.
func (s *Sender) Check(context.Context) error {
	raw, err := decodeKey(s.private)
	if err != nil {
		return fmt.Errorf("read the VAPID key: %w", err)
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return fmt.Errorf("read the VAPID key: %w", err)
	}
	sum := sha256.Sum256([]byte(s.subject))
	signature, err := ecdsa.SignASN1(rand.Reader, key, sum[:])
	if err != nil {
		return fmt.Errorf("sign with the VAPID key: %w", err)
	}
	point, err := decodeKey(s.public)
	if err != nil {
		return fmt.Errorf("read the VAPID public key: %w", err)
	}
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if err != nil {
		return fmt.Errorf("read the VAPID public key: %w", err)
	}
	if !ecdsa.VerifyASN1(public, sum[:], signature) {
		return errors.New("the VAPID public key does not match the private key")
	}
	return nil
}

// Send makes at most one request and classifies the response.
func (s *Sender) Send(ctx context.Context, c *channels.Call) channels.Result {
	d := c.Delivery
	text, ok := buildPlaintext(d)
	if !ok {
		return localFailure(notifier.ReasonBadContent, "the stored content is not a push notification")
	}
	endpoint, err := readEndpoint(d.Address.Value)
	if err != nil || (Kind{}).CheckAddress(d.Address) != nil {
		return localFailure(notifier.ReasonInvalidAddress, "the address is not a subscription")
	}
	resp, err := push.SendNotificationWithContext(channels.WithGuard(ctx, c.Guard), text,
		&push.Subscription{Endpoint: endpoint.String(), Keys: push.Keys{Auth: toBase64URL(d.Address.Keys.Auth), P256dh: toBase64URL(d.Address.Keys.P256dh)}},
		&push.Options{
			HTTPClient: outgoing{s, c},
			// Set the exact size of the encrypted message. Otherwise the Web Push library pads
			// every message to 4096 bytes.
			RecordSize: uint32(len(text) + overhead),
			Subscriber: s.subject, VAPIDPublicKey: s.public, VAPIDPrivateKey: s.private,
			Topic: topicHeader(d), TTL: ttlSeconds(d.ExpiresAt, time.Now()), Urgency: urgencyHeader(d.Lane.Priority),
		})
	if err == nil {
		resp.Body.Close()
	}
	if a := c.Guard.Answer(); a != nil {
		res := s.account.VerifyRejection(classifyResponse(a, time.Now()), a, isServiceError)
		if res.Reason == notifier.ReasonBadCredentials {
			s.tokens.evictRejected(endpoint.Scheme+"://"+endpoint.Host, time.Now())
		}
		return res
	}
	res := channels.TransportResult(err, c.Guard)
	if res.Outcome == notifier.OutcomeNotSent && errors.Is(err, channels.ErrForbiddenAddress) {
		res.Outcome, res.Reason = notifier.OutcomeRejected, notifier.ReasonForbiddenAddress
	}
	return res
}

func localFailure(reason notifier.Reason, status string) channels.Result {
	return channels.Result{Outcome: notifier.OutcomeRejected, Reason: reason, ProviderStatus: status}
}

// outgoing is the HTTP client passed to the Web Push library. It puts the cached
// authentication token on each request, and sends the request to the account's custom
// endpoint if there is one.
type outgoing struct {
	*Sender
	call *channels.Call
}

func (o outgoing) Do(req *http.Request) (*http.Response, error) {
	req.Header.Set("User-Agent", "notifier")
	o.tokens.setAuthorization(req, time.Now())
	if o.via != nil {
		req.Host = req.URL.Host
		req.URL.Scheme, req.URL.Host = o.via.Scheme, o.via.Host
		// Identify the attempt in the custom endpoint's log.
		req.Header.Set("X-Delivery", o.call.Delivery.ID.String())
		req.Header.Set("X-Attempt", strconv.FormatInt(o.call.Fence, 10))
	}
	return o.client.Do(req)
}

// ttlSeconds returns the seconds until expiry, up to maxTTL. Zero means deliver
// immediately or discard (RFC 8030 section 5.2).
func ttlSeconds(expires, now time.Time) int {
	return int(min(max(expires.Sub(now), 0), maxTTL) / time.Second)
}

// urgencyHeader maps a priority to the Urgency header, which devices use to save battery
// (RFC 8030 section 5.3).
func urgencyHeader(p notifier.Priority) push.Urgency {
	switch p {
	case notifier.PriorityHigh:
		return push.UrgencyHigh
	case notifier.PriorityBulk:
		return push.UrgencyLow
	case notifier.PriorityNormal:
	}
	return push.UrgencyNormal
}

// topicBytes is the maximum length of the Topic header, which carries the collapse ID
// (RFC 8030 section 5.4).
const topicBytes = 32

// topicHeader returns the value of the Topic header: a 32-character base64url hash of the
// collapse ID. Hashing hides the ID from the push service, and satisfies Apple's
// requirement that the value be valid base64.
func topicHeader(d *notifier.Delivery) string {
	id := d.CollapseID
	if id == "" {
		id = d.EffectKey
	}
	sum := sha256.Sum256([]byte(id))
	return base64.RawURLEncoding.EncodeToString(sum[:topicBytes*6/8])
}
