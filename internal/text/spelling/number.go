package spelling

import (
	"strings"
	"unicode"
)

// The length of an E.164 number, including its country code.
const minDigits, maxDigits = 7, 15

// trunk is the usual notation for a trunk prefix, a zero that is dialed only within the country.
const trunk = "(0)"

// Number normalizes a phone number to E.164. Both +49 (0)30 / 12 34-56 and 0049 30 123456 become
// +4930123456.
func Number(s string) string {
	s = Trim(s)
	written := withoutScheme(s, "tel:")
	country, rest, found := strings.Cut(written, trunk)
	country, ok := extractDigits(country)
	if found && country == "+39" {
		rest = "0" + rest // Italian numbers keep the zero in international form
	}
	rest, restOK := extractDigits(rest)
	number := country + rest
	if n := len(number) - 1; !ok || !restOK || !strings.HasPrefix(number, "+") || strings.Contains(rest, "+") || n < minDigits || n > maxDigits {
		return s
	}
	return number
}

// extractDigits removes the separators from a number and replaces a leading 00 with +.
func extractDigits(s string) (string, bool) {
	b := make([]byte, 0, 32)
	for _, r := range s {
		switch {
		case r >= '0' && r <= '9', r == '+' && len(b) == 0:
			b = append(b, byte(r))
		case isBlank(r), strings.ContainsRune(".()[]/\u2212", r), unicode.Is(unicode.Pd, r):
		default:
			return "", false
		}
	}
	number := string(b)
	if international, ok := strings.CutPrefix(number, "00"); ok {
		return "+" + international, true
	}
	return number, true
}

// OtherNumber returns the second spelling of a normalized number, or "" if it has none. Mobile numbers in Mexico
// and Argentina are written with or without a 1 or a 9 between the country code and their ten digits.
func OtherNumber(number string) string {
	const short = len("+52") + 10
	for _, prefix := range [...]string{"+521", "+549"} {
		switch country := prefix[:len("+52")]; {
		case len(number) == short+1 && strings.HasPrefix(number, prefix):
			return country + number[len(prefix):]
		case len(number) == short && strings.HasPrefix(number, country):
			return prefix + number[len(country):]
		}
	}
	return ""
}
