package request

import (
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
)

// appendPlain is appendCanonical for the usual values, which it need not encode and then parse. ok is false for others.
func appendPlain(b []byte, v any) (_ []byte, ok bool) {
	switch v := v.(type) {
	case string:
		return appendPlainString(b, v)
	case bool:
		return strconv.AppendBool(b, v), true
	case int64:
		return strconv.AppendInt(b, v, 10), true
	case []any:
		return appendPlainList(b, v, appendPlain)
	case map[string]any:
		return appendPlainObject(b, v, appendPlain)
	case map[notifier.Channel][]notifier.Address:
		return appendPlainObject(b, v, func(b []byte, to []notifier.Address) ([]byte, bool) {
			return appendPlainList(b, to, appendPlainAddress)
		})
	}
	return b, false
}

func appendPlainString(b []byte, s string) ([]byte, bool) {
	b, err := jsontext.AppendQuote(b, s)
	return b, err == nil
}

func appendPlainAddress(b []byte, a notifier.Address) ([]byte, bool) {
	b, ok := appendPlainString(append(b, `{"value":`...), a.Value)
	return append(b, '}'), ok && a == notifier.Address{Value: a.Value}
}

func appendPlainList[T any](b []byte, list []T, appendItem func([]byte, T) ([]byte, bool)) (_ []byte, ok bool) {
	b = append(b, '[')
	for i := range list {
		if i > 0 {
			b = append(b, ',')
		}
		if b, ok = appendItem(b, list[i]); !ok {
			return b, false
		}
	}
	return append(b, ']'), list != nil
}

func appendPlainObject[K ~string, V any](b []byte, object map[K]V, appendValue func([]byte, V) ([]byte, bool)) (_ []byte, ok bool) {
	names := make([]K, 0, 8)
	for name := range object {
		// RFC 8785 sorts by UTF-16, which differs from the order of bytes only for some other characters.
		if strings.ContainsFunc(string(name), func(r rune) bool { return r > unicode.MaxASCII }) {
			return b, false
		}
		names = append(names, name)
	}
	slices.Sort(names)
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b, _ = appendPlainString(b, string(name))
		if b, ok = appendValue(append(b, ':'), object[name]); !ok {
			return b, false
		}
	}
	return append(b, '}'), object != nil
}
