// Package asciijson rewrites JSON for transports that do not carry UTF-8.
package asciijson

import (
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// Escape returns the valid JSON document doc with its non-ASCII characters written as \u escapes.
func Escape(doc string) string {
	var b []byte
	for _, r := range doc {
		if r < utf8.RuneSelf {
			b = append(b, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return string(b)
}
