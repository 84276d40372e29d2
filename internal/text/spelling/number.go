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
// +4930123456. A zero in parentheses is kept if it is a digit of the number, as in +225 (0)1 23 45 67 89.
func Number(s string) string {
	number := storedNumber(s)
	if country, national := splitNumber(number); strings.Contains(s, trunk) && planOf(country).lacksZero(national) {
		return country + "0" + national
	}
	return number
}

// storedNumber is like Number, but keeps a zero in parentheses only in Italy. The keys of suppressions, fan-out members,
// resends and the search index derive from the result, so it must never change.
func storedNumber(s string) string {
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
