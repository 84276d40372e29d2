package sms

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// normalizeText merges letters with their combining accents (NFC) and replaces Unicode spaces
// with ASCII spaces. The text looks the same but is more likely to fit the 7-bit SMS
// encoding, which holds 160 characters per segment instead of 70.
func normalizeText(text string) string {
	text = strings.Map(normalizeSpace, norm.NFC.String(text))
	// Remove invisible characters only if the remaining text fits the 7-bit SMS alphabet.
	// Other text may need them, for example to join emoji or shape Arabic letters.
	visible := strings.Map(mapInvisibleRune, text)
	if encoding, _ := countSegments(visible); encoding == gsm7 && strings.TrimSpace(visible) != "" {
		return visible
	}
	return text
}

func normalizeSpace(r rune) rune {
	if r != '\u3000' && unicode.Is(unicode.Zs, r) { // the ideographic space is visibly wider
		return ' '
	}
	return r
}

// mapInvisibleRune is a strings.Map function that removes invisible formatting characters, turns
// tabs into spaces, and turns Unicode line separators into newlines.
func mapInvisibleRune(r rune) rune {
	switch {
	case unicode.Is(unicode.Cf, r):
		return -1
	case r == '\t':
		return ' '
	case r == '\u2028', r == '\u2029': // line and paragraph separators
		return '\n'
	}
	return r
}
