package ledger

import (
	"encoding/json"
	"fmt"

	"github.com/notifier/notifier"
)

// EncodeAddress encodes an address as JSON, with a fast path for addresses that have
// only a Value.
func EncodeAddress(a *notifier.Address) (string, error) {
	if *a == (notifier.Address{Value: a.Value}) && isPlain(a.Value) {
		return `{"value":"` + a.Value + `"}`, nil
	}
	b, err := json.Marshal(*a)
	if err != nil {
		return "", fmt.Errorf("encode an address: %w", err)
	}
	return string(b), nil
}

// isPlain reports whether s needs no JSON escaping.
func isPlain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}
