package notifier

import (
	"fmt"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/spelling"
)

// Address is a recipient's destination on one channel. It is redacted when printed or
// logged.
type Address struct {
	// Value is the device token, email address, phone number or URL.
	Value string `json:"value"`
	// Account is the provider account that the caller requires, if any.
	Account string `json:"account,omitempty"`
	// Name is the display name of an email address.
	Name string `json:"name,omitempty"`
	// Secret is the name of the webhook signing secret.
	Secret string `json:"secret,omitempty"`
	// Keys are the encryption keys of a Web Push subscription.
	Keys PushKeys `json:"keys,omitzero"`
	// RegisteredAt is when the address was last known to be good; zero if unknown.
	RegisteredAt time.Time `json:"registered_at,omitzero"`
	// Role is the optional role of an email address.
	Role Role `json:"role,omitempty"`
}

// Role determines which header lists an email address. Recipients see each other only if an
// address has RoleTo or RoleCc. Addresses without a role are then listed under To.
type Role string

// The roles. An address with RoleBcc never appears in another recipient's email.
const (
	RoleTo  Role = "to"
	RoleCc  Role = "cc"
	RoleBcc Role = "bcc"
)

// String returns the redacted address.
func (a Address) String() string { return Redact(spelling.Address(a.Value)) }

// Format prints the redacted form for every verb, %#v included.
func (a Address) Format(f fmt.State, _ rune) { fmt.Fprint(f, a.String()) }

// LogValue returns the redacted address for log/slog.
func (a Address) LogValue() slog.Value { return slog.StringValue(a.String()) }

// PushKeys are the keys of a Web Push subscription, in base64url as returned by
// PushSubscription.toJSON. They allow forging messages, so they are never printed or
// logged.
type PushKeys struct {
	// P256dh is the browser's public key.
	P256dh string `json:"p256dh"`
	// Auth is the secret that browser and sender share.
	Auth string `json:"auth"`
}

// Format prints an ellipsis instead of the keys, whichever fmt verb is used.
func (PushKeys) Format(f fmt.State, _ rune) { fmt.Fprint(f, "…") }

// LogValue makes log/slog print an ellipsis instead of the keys.
func (PushKeys) LogValue() slog.Value { return slog.StringValue("…") }

// Redact replaces the middle of s with an ellipsis. It keeps four characters at each
// end if s has at least 16, one if it has at least 6, and otherwise none. Of an
// Expo push token, it redacts only the part in brackets and drops the rest, which all share.
func Redact(s string) string {
	if id, ok := spelling.ExpoToken(s); ok {
		s = id
	}
	keep, head, tail := 0, 0, len(s)
	switch n := utf8.RuneCountInString(s); {
	case n >= 16:
		keep = 4
	case n >= 6:
		keep = 1
	default:
		return "…"
	}
	for range keep {
		_, first := utf8.DecodeRuneInString(s[head:])
		_, last := utf8.DecodeLastRuneInString(s[:tail])
		head, tail = head+first, tail-last
	}
	return s[:head] + "…" + s[tail:]
}

// Folded normalizes an address for comparison. For example, +1 (555) 555-0100 becomes
// +15555550100. Email addresses and hexadecimal APNs tokens are lowercased, so a
// change of case cannot bypass a suppression. Other addresses, including FCM tokens
// and URLs, are case-sensitive.
func Folded(value string) string { return foldCase(spelling.Address(value)) }

func foldCase(value string) string {
	if strings.Contains(value, "@") && !strings.Contains(value, "://") || isDeviceToken(value) {
		return strings.ToLower(value)
	}
	return value
}

// minDeviceToken is the length of the shortest APNs token: 32 bytes in hexadecimal.
const minDeviceToken = 64

func isDeviceToken(value string) bool {
	return len(value) >= minDeviceToken && strings.Trim(value, "0123456789abcdefABCDEF") == ""
}
