package calls

import (
	"strings"

	"github.com/notifier/notifier"
)

// KeyHeader is the name of the idempotency key header.
const KeyHeader = "Idempotency-Key"

// HeaderKey parses the values of the Idempotency-Key header, and reports whether it is present. A
// value that starts with a quote is a structured-field string (RFC 9651 section 3.3.3). Any other
// value is used as is.
func HeaderKey(values []string) (key string, ok bool, err error) {
	switch len(values) {
	case 0:
		return "", false, nil
	case 1:
	default:
		return "", false, invalidFieldError(KeyHeader, "the header must not appear more than once")
	}
	key = values[0]
	if strings.HasPrefix(key, `"`) {
		if key, ok = unquoteHeader(key); !ok {
			return "", false, invalidFieldError(KeyHeader, `a quoted idempotency key must end with a quote and may use only the escapes \" and \\`)
		}
	}
	return key, true, notifier.CheckKey(key)
}

// unquoteHeader parses s as one structured-field string.
func unquoteHeader(s string) (string, bool) {
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch c := s[i]; c {
		case '"':
			return b.String(), i == len(s)-1
		case '\\':
			i++
			if i == len(s) || (s[i] != '"' && s[i] != '\\') {
				return "", false
			}
			b.WriteByte(s[i])
		default:
			b.WriteByte(c)
		}
	}
	return "", false
}

// AgreedKey returns the idempotency key from the header or the body. If both have
// one, they must match.
func AgreedKey(header string, inHeader bool, body string, inBody bool) (string, error) {
	switch {
	case inHeader && inBody && header != body:
		return "", &notifier.Error{Code: notifier.CodeInvalid, Field: "key",
			Message: "the Idempotency-Key header and the key field differ; send only one, or use the same value for both"}
	case inHeader:
		return header, nil
	default:
		return body, notifier.CheckKey(body)
	}
}
