// Package spelling normalizes the different spellings of a value, such as a phone number with
// brackets or an email address with an internationalized domain.
//
// Each function returns the canonical form, which is used for sending and comparing. Invalid input
// is only trimmed; validation is left to the caller.
package spelling

import (
	"net/url"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

// Address normalizes an address of any channel, which it infers from the syntax. The result is for stored keys: send
// an SMS to the result of Number.
func Address(s string) string {
	switch {
	case strings.Contains(s, "://"):
		return URL(s)
	case strings.Contains(s, "@"):
		return Mailbox(s)
	}
	if number := storedNumber(s); strings.HasPrefix(number, "+") {
		return number
	}
	return DeviceToken(s)
}

// Trim removes spaces and the zero-width characters that come with copied text. It keeps line
// breaks, so that validation rejects them.
func Trim(s string) string { return strings.TrimFunc(s, isBlank) }

func isBlank(r rune) bool {
	return r == ' ' || r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Cf)
}

// Mailbox normalizes an email address, preserving its case. The domain is converted to
// ASCII (ann@bücher.example becomes ann@xn--bcher-kva.example), and unnecessary quoting
// is removed ("ann"@example.com becomes ann@example.com).
func Mailbox(s string) string {
	s = withoutScheme(Trim(s), "mailto:")
	at := strings.LastIndexByte(s, '@')
	if at > 0 && s[0] == '"' {
		return minimalQuoting(s[:at]) + "@" + asciiDomain(s[at+1:])
	}
	return s[:at+1] + asciiDomain(s[at+1:])
}

// URL converts a URL's host to ASCII and leaves the rest unchanged.
func URL(s string) string {
	s = Trim(s)
	if isASCII(s) {
		return s
	}
	u, err := url.Parse(s)
	if err != nil || isASCII(u.Hostname()) {
		return s
	}
	return strings.Replace(s, u.Hostname(), asciiDomain(u.Hostname()), 1)
}

// asciiDomain converts a domain to Punycode. An invalid one is returned unchanged.
func asciiDomain(s string) string {
	if isASCII(s) {
		return s
	}
	if ascii, err := idna.Lookup.ToASCII(s); err == nil {
		return ascii
	}
	return s
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// withoutScheme removes a prefix such as "mailto:", ignoring case.
func withoutScheme(s, scheme string) string {
	if len(s) > len(scheme) && strings.EqualFold(s[:len(scheme)], scheme) {
		return s[len(scheme):]
	}
	return s
}

// minTokenLength is the length of the shortest APNs token.
const minTokenLength = 64

// DeviceToken removes the brackets and spaces with which old versions of iOS print an APNs token,
// as in <740f4707 bebcf74f …>.
func DeviceToken(s string) string {
	s = Trim(s)
	if !strings.ContainsAny(s, "< ") {
		return s
	}
	digits := strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(s, "<"), ">"), " ", "")
	if len(digits) < minTokenLength || strings.Trim(digits, "0123456789abcdefABCDEF") != "" {
		return s
	}
	return digits
}

// ExpoToken returns the ID within an Expo push token, which has the form ExponentPushToken[ID] or ExpoPushToken[ID].
// ok is false if s has another form.
func ExpoToken(s string) (id string, ok bool) {
	prefix, rest, _ := strings.Cut(Trim(s), "[")
	if prefix != "ExponentPushToken" && prefix != "ExpoPushToken" {
		return "", false
	}
	return strings.CutSuffix(rest, "]")
}
