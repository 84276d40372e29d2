package request

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// minExposedSecret is the length from which a match is not a coincidence, as it can be for a six-digit code.
const minExposedSecret = 12

// minExposedCode is that length for a code that is a whole word of the key. A UUID has words of four digits.
const minExposedCode = 6

// hiddenSecret replaces a secret in a label.
const hiddenSecret = "[secret]"

// SecretInKey returns the name of a secret variable that the request's idempotency key exposes, and the key without any
// secret. Both are empty if it exposes none.
func SecretInKey(p *policy.Policy, req *notifier.Request) (name, label string) {
	var exposed []string
	for variable, d := range p.Data {
		if !d.Secret {
			continue
		}
		before := len(exposed)
		if value, ok := req.Data[variable].(string); ok {
			exposed = append(exposed, findExposedParts(req, value)...)
		}
		if d.Code {
			exposed = append(exposed, findExposedCode(req.Key, fmt.Sprint(req.Data[variable]))...) // a code can be a JSON number
		}
		if len(exposed) > before {
			name = variable
		}
	}
	if name == "" {
		return "", ""
	}
	return name, cutSecrets(req.Key, exposed)
}

// cutSecrets replaces each stretch of key that any of the secrets covers. Secrets can overlap.
func cutSecrets(key string, secrets []string) string {
	covered := make([]bool, len(key))
	for _, secret := range secrets {
		for at := range len(key) {
			if strings.HasPrefix(key[at:], secret) {
				copy(covered[at:], slices.Repeat([]bool{true}, len(secret)))
			}
		}
	}
	var label strings.Builder
	for i := range len(key) {
		if !covered[i] {
			label.WriteByte(key[i])
		} else if i == 0 || !covered[i-1] {
			label.WriteString(hiddenSecret)
		}
	}
	return label.String()
}

// findExposedCode returns a one-time code if it is a whole word of the key, as in "login/u_42/481516".
func findExposedCode(key, code string) []string {
	if len(code) < minExposedCode || !strings.Contains(key, code) {
		return nil
	}
	if !strings.Contains(delimitWords(key), delimitWords(code)) { // a code such as WDJB-MJHT has several words
		return nil
	}
	return []string{code}
}

// delimitWords returns the runs of letters and digits in s, with a space before and after each.
func delimitWords(s string) string {
	words := strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return " " + strings.Join(words, " ") + " "
}

// findExposedParts returns a secret that the key contains or, if that is a link, its parts there that resemble a token.
func findExposedParts(req *notifier.Request, secret string) (exposed []string) {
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
			exposed = append(exposed, part)
		}
	}
	if inKey(secret) {
		exposed = append(exposed, secret)
	}
	return exposed
}
