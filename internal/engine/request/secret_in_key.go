package request

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// minExposedSecret is the length from which a match is not a coincidence, as it can be for a six-digit code.
const minExposedSecret = 12

// minExposedCode is that length for a code that is a whole word of the key. A UUID has words of four digits.
const minExposedCode = 6

// SecretInKey returns the name of a secret variable that the request's idempotency key exposes, or "".
func SecretInKey(p *policy.Policy, req *notifier.Request) string {
	for name, d := range p.Data {
		if !d.Secret {
			continue
		}
		if value, ok := req.Data[name].(string); ok && keyExposes(req, value) {
			return name
		}
		if d.Code && keyHasCode(req.Key, fmt.Sprint(req.Data[name])) { // a code can be a JSON number
			return name
		}
	}
	return ""
}

// keyHasCode reports whether a one-time code is a whole word of the key, as in "login/u_42/481516".
func keyHasCode(key, code string) bool {
	if len(code) < minExposedCode || !strings.Contains(key, code) {
		return false
	}
	return strings.Contains(delimitWords(key), delimitWords(code)) // a code such as WDJB-MJHT has several words
}

// delimitWords returns the runs of letters and digits in s, with a space before and after each.
func delimitWords(s string) string {
	words := strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return " " + strings.Join(words, " ") + " "
}

// keyExposes reports whether the key contains a secret or, if that is a link, a part of it that resembles a token.
func keyExposes(req *notifier.Request, secret string) bool {
	inKey := func(s string) bool { return len(s) >= minExposedSecret && strings.Contains(req.Key, s) }
	// A secret can be a whole HTML email, for which strings.FieldsFunc takes longer than rendering does.
	for rest := secret; rest != ""; {
		end := strings.IndexAny(rest, "/?&=#")
		if end < 0 {
			end = len(rest)
		}
		part := rest[:end]
		rest = rest[min(end+1, len(rest)):]
		if inKey(part) && part != req.Recipient && strings.ContainsFunc(part, unicode.IsDigit) {
			return true
		}
	}
	return inKey(secret)
}
