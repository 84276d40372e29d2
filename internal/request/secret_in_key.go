package request

import (
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// minExposedSecret is the length from which a match is not a coincidence, as it can be for a six-digit code.
const minExposedSecret = 12

// SecretInKey returns the name of a secret variable that the request's idempotency key exposes, or "".
func SecretInKey(p *policy.Policy, req *notifier.Request) string {
	for name, d := range p.Data {
		if !d.Secret {
			continue
		}
		if value, ok := req.Data[name].(string); ok && keyExposes(req, value) {
			return name
		}
	}
	return ""
}

// keyExposes reports whether the key contains a secret or, if that is a link, a part of it that resembles a token.
func keyExposes(req *notifier.Request, secret string) bool {
	inKey := func(s string) bool { return len(s) >= minExposedSecret && strings.Contains(req.Key, s) }
	for part := range strings.FieldsFuncSeq(secret, func(r rune) bool { return strings.ContainsRune("/?&=#", r) }) {
		if inKey(part) && part != req.Recipient && strings.ContainsFunc(part, unicode.IsDigit) {
			return true
		}
	}
	return inKey(secret)
}
