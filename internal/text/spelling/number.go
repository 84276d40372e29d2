package spelling

import (
	"regexp"
	"slices"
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

var (
	// countryCode matches the country code of a normalized number.
	countryCode = regexp.MustCompile(`^\+([17]|2[07]|3[0-469]|4[013-9]|5[1-8]|6[0-6]|8[1246]|9[0-58]|[2-9][0-9]{2})`)
	// trunkPrefixes lists the countries whose trunk prefix is not 0. It is empty where numbers can begin with a zero.
	trunkPrefixes = map[string]string{"+1": "1", "+7": "8", "+36": "06",
		"+39": "", "+225": "", "+226": "", "+227": "", "+229": "", "+241": "", "+242": "", "+378": "", "+379": "", "+679": ""}
)

// splitNumber splits a normalized number and removes its trunk prefix. prefix is the country's trunk prefix, even if
// the number lacks it. If s is not a number, it is returned as national.
func splitNumber(s string) (country, prefix, national string) {
	if len(s) <= minDigits || s[0] != '+' || strings.Trim(s[1:], "0123456789") != "" {
		return "", "", s
	}
	country = countryCode.FindString(s)
	prefix, listed := trunkPrefixes[country]
	if !listed {
		prefix = "0"
	}
	if national = s[len(country):]; country == "+7" && len(national) <= 10 {
		return country, prefix, national // area codes can begin with 8
	}
	return country, prefix, strings.TrimPrefix(national, prefix)
}

// CanonicalNumber returns the same value for all spellings of a normalized number (see OtherNumbers). Other addresses
// are returned unchanged.
func CanonicalNumber(number string) string {
	if country, _, national := splitNumber(number); len(country)+len(national) < len(number) {
		number = country + national
	}
	if other := OtherNumber(number); other != "" && len(other) < len(number) {
		return other
	}
	return number
}

// OtherNumbers returns the other spellings of a normalized number: OtherNumber, and each with or without the trunk
// prefix, which remains if a form puts the country code before a national number, as in +44 07700 900123.
func OtherNumbers(number string) (others []string) {
	canonical := CanonicalNumber(number)
	for _, spelled := range [...]string{canonical, OtherNumber(canonical)} {
		if country, prefix, national := splitNumber(spelled); country != "" {
			others = append(others, spelled, country+prefix+national)
		}
	}
	return slices.DeleteFunc(slices.Compact(others), func(s string) bool { return s == number })
}
