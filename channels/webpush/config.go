package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// Config configures a Web Push account. Each account has one key pair, the VAPID key,
// that identifies it to push services.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// VAPIDPrivateKey signs the tokens that authenticate the account to push services. It
	// is 32 bytes, encoded in base64url.
	VAPIDPrivateKey string `yaml:"vapid_private_key"`
	// Subject is the operator's contact for push services: a mailto: or https: URL
	// (RFC 8292 section 2.1).
	Subject string `yaml:"subject"`
}

var errKey = errors.New("is not a VAPID private key: must be 32 bytes in base64url")

// Validate returns all configuration errors. They never include secrets.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, true, "the path comes from each subscription")
	if c.VAPIDPrivateKey == "" {
		wrong = append(wrong, channels.FieldErrorf("vapid_private_key", "is required: 32 bytes in base64url, such as file:vapid.key"))
	} else if _, err := c.loadKey(); err != nil {
		wrong = append(wrong, channels.FieldErrorf("vapid_private_key", "%v", err))
	}
	if !isValidContactURL(c.Subject) {
		wrong = append(wrong, channels.FieldErrorf("subject", "must be a contact URL such as mailto:ops@example.com or https://example.com"))
	}
	return wrong
}

// Doubts returns warnings about settings that are valid but likely to fail. It warns
// if the operator's contact URL (Subject) uses an IP address or a reserved domain such
// as .local or .internal (see RFC 6761, RFC 6762 and RFC 8375). Apple rejects pushes
// with such a contact.
func (c Config) Doubts() []*channels.FieldError {
	host := c.Subject[strings.LastIndexByte(c.Subject, '@')+1:]
	if u, err := url.Parse(c.Subject); err == nil && u.Scheme == "https" {
		host = u.Hostname()
	}
	host = strings.ToLower(strings.Trim(host, "."))
	top := host[strings.LastIndexByte(host, '.')+1:]
	switch _, err := netip.ParseAddr(host); {
	case err == nil, slices.Contains([]string{"localhost", "invalid", "test", "local", "internal"}, top), strings.HasSuffix(host, ".home.arpa"):
		return []*channels.FieldError{channels.FieldErrorf("subject", "%q is not on a public domain, so Apple rejects every push and other services may too: use a public email address or URL", c.Subject)}
	}
	return nil
}

// isValidContactURL reports whether s is a valid mailto: or https: contact URL. It follows
// Apple, the strictest push service, which rejects spaces, angle brackets and host
// names without a dot.
// https://developer.apple.com/documentation/usernotifications/sending-web-push-notifications-in-web-apps-and-browsers
func isValidContactURL(s string) bool {
	if strings.ContainsFunc(s, func(r rune) bool { return r <= 0x20 || r >= 0x7f }) {
		return false
	}
	if box, ok := strings.CutPrefix(s, "mailto:"); ok {
		a, err := mail.ParseAddress(box)
		return err == nil && a.Address == box && isDottedHostName(box[strings.LastIndexByte(box, '@')+1:])
	}
	u, err := serverurl.ParseHTTP(s)
	return err == nil && u.Scheme == "https" && u.User == nil && isDottedHostName(u.Hostname())
}

func isDottedHostName(host string) bool { return strings.Contains(strings.Trim(host, "."), ".") }

// invalidKeyError returns the error for a value that is not a Web Push private key. If the
// value is in another recognized key format, the error names that format.
func invalidKeyError(s string) error {
	if kind := keyfile.Kind([]byte(s)); kind != keyfile.None {
		return fmt.Errorf("is %s, not a VAPID private key: must be the raw 32-byte key in base64url", kind)
	}
	return errKey
}

func (c Config) loadKey() (*ecdh.PrivateKey, error) {
	raw, err := decodeKey(c.VAPIDPrivateKey)
	if err != nil {
		return nil, invalidKeyError(c.VAPIDPrivateKey)
	}
	if len(raw) == publicKeyBytes {
		return nil, errors.New("is the public key: use the private key, which has 43 characters")
	}
	key, err := ecdh.P256().NewPrivateKey(raw)
	if err != nil {
		return nil, errKey
	}
	return key, nil
}

// PublicKey returns the VAPID public key in base64url. Web pages pass it to
// pushManager.subscribe as applicationServerKey.
func (c Config) PublicKey() (string, error) {
	key, err := c.loadKey()
	if err != nil {
		return "", err
	}
	return base64.RawURLEncoding.EncodeToString(key.PublicKey().Bytes()), nil
}
