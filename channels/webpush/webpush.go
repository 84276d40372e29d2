// Package webpush sends notifications to browsers using Web Push (RFC 8030), with
// payload encryption (RFC 8291) and VAPID authentication (RFC 8292).
//
// Push services do not deduplicate requests. Every attempt at a delivery has the
// same plaintext, id and tag, so a service worker can hide a duplicate. The
// ciphertext differs, because each attempt needs a new salt.
//
// Subscription endpoints are untrusted. They must use https, redirects are not
// followed, and every connection must be to a public IP address unless the account
// sets allow_private.
package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/spelling"
)

const (
	maxURLBytes = 2048
	// The sizes of a subscription's keys (RFC 8291 sections 3.1 and 3.2).
	publicKeyBytes = 65
	authBytes      = 16
)

// Kind implements [channels.Kind] for Web Push.
type Kind struct{}

// Channel returns the channel's name.
func (Kind) Channel() notifier.Channel { return notifier.ChannelWebPush }

// SendTimeout returns the default timeout for one attempt.
func (Kind) SendTimeout() time.Duration {
	return channeltable.Rows[notifier.ChannelWebPush].SendTimeout
}

// CheckAddress validates a subscription's https endpoint and keys. Errors never
// include their values.
func (Kind) CheckAddress(a notifier.Address) error {
	if _, err := parseEndpoint(a.Value); err != nil {
		return adapter.InvalidField("endpoint", err.Error())
	}
	if a.Secret != "" {
		return adapter.InvalidField("secret", "must be omitted for a Web Push subscription")
	}
	key, err := decodeKey(a.Keys.P256dh)
	if err != nil || len(key) != publicKeyBytes {
		return adapter.InvalidField("keys.p256dh", requiredOrInvalidMessage(a.Keys.P256dh, "invalid public key: must be 65 bytes in base64url"))
	}
	// NewPublicKey checks that the browser's key is a point on the P-256 curve, in
	// uncompressed form.
	if _, err := ecdh.P256().NewPublicKey(key); err != nil {
		return adapter.InvalidField("keys.p256dh", "must be an uncompressed point on the P-256 curve")
	}
	if auth, err := decodeKey(a.Keys.Auth); err != nil || len(auth) != authBytes {
		return adapter.InvalidField("keys.auth", requiredOrInvalidMessage(a.Keys.Auth, "invalid authentication secret: must be 16 bytes in base64url"))
	}
	return nil
}

func requiredOrInvalidMessage(value, message string) string {
	if value == "" {
		return "is required: copy it from the browser's PushSubscription"
	}
	return message
}

// decodeKey decodes base64url or standard base64, with or without padding.
func decodeKey(s string) ([]byte, error) {
	return base64.RawURLEncoding.Strict().DecodeString(toBase64URL(s))
}

var base64ToURL = strings.NewReplacer("+", "-", "/", "_")

// toBase64URL converts a key to unpadded base64url.
func toBase64URL(s string) string {
	return base64ToURL.Replace(strings.TrimRight(spelling.Trim(s), "="))
}

// parseEndpoint parses a subscription URL, lowercases its host and removes the default
// port. The authentication token must name the push service in this normalized form
// (RFC 6454 section 6.1).
func parseEndpoint(s string) (*url.URL, error) {
	s = spelling.URL(s)
	if s == "" {
		return nil, fmt.Errorf("an endpoint is required")
	}
	if len(s) > maxURLBytes {
		return nil, fmt.Errorf("the endpoint has %d bytes; at most %d are allowed", len(s), maxURLBytes)
	}
	if !adapter.IsVisibleASCII(s) {
		return nil, fmt.Errorf("the endpoint must be printable ASCII without spaces")
	}
	u, err := serverurl.ParseHTTP(s)
	switch {
	case errors.Is(err, serverurl.ErrNotHTTP) || u.Scheme != "https":
		return nil, fmt.Errorf("must be an https URL such as https://push.example.com/abc")
	case u.User != nil || u.Fragment != "":
		return nil, fmt.Errorf("the endpoint must not contain credentials or a fragment: pass the browser's value unchanged")
	case err != nil:
		return nil, err
	}
	u.Host = strings.TrimSuffix(strings.ToLower(u.Host), ":443")
	return u, nil
}
