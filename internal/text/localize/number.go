package localize

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/cockroachdb/apd/v3"
	"golang.org/x/text/feature/plural"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// maxWholeDigits and maxDecimals limit the precision that rounding needs.
	maxWholeDigits = 20
	maxDecimals    = 18
	// defaultDecimals is the most decimal places in CLDR's standard number pattern.
	defaultDecimals = 3
)

var decimalSyntax = lazyregexp.New(`^[-+]?\d{1,100}(\.\d{1,100})?([eE][-+]?\d{1,3})?$`)

func parseDecimal(s string) (*apd.Decimal, error) {
	if !decimalSyntax.MatchString(s) {
		return nil, errors.New(`the value must be a number or a decimal string such as "1234.50"`)
	}
	d, _, err := apd.NewFromString(s)
	if err != nil || d.NumDigits()+int64(d.Exponent) > maxWholeDigits {
		return nil, fmt.Errorf("the value must have at most %d digits before the decimal point", maxWholeDigits)
	}
	return d, nil
}

// round rounds d in place, with halves away from zero.
func round(d *apd.Decimal, decimals uint8) error {
	_, err := apd.BaseContext.WithPrecision(maxWholeDigits+maxDecimals+1).Quantize(d, d, -int32(decimals))
	return err
}

// Number formats a number with up to three decimal places.
func (f *Formatter) Number(number string) (string, error) {
	d, err := parseDecimal(number)
	if err != nil {
		return "", err
	}
	return f.formatNumber(d, defaultDecimals, true)
}

// Fixed formats a number with exactly the given number of decimal places.
func (f *Formatter) Fixed(number, decimals string) (string, error) {
	d, err := parseDecimal(number)
	if err != nil {
		return "", err
	}
	n, err := strconv.ParseUint(decimals, 10, 8)
	if err != nil || n > maxDecimals {
		return "", fmt.Errorf("the number of decimal places must be between 0 and %d", maxDecimals)
	}
	return f.formatNumber(d, uint8(n), false)
}

// formatNumber rounds d in place and formats it. trim removes trailing zeros.
func (f *Formatter) formatNumber(d *apd.Decimal, decimals uint8, trim bool) (string, error) {
	if err := round(d, decimals); err != nil {
		return "", err
	}
	if trim {
		d.Reduce(d)
	}
	locale := closestLocale(f.recipient)
	return f.punctuate(locale.formatDecimal(d, locale.NumberPattern, currencyFormat{})), nil
}

// digitsPattern matches the number within a pattern, and captures its integer part.
var digitsPattern = lazyregexp.New(`([#0,]+)(?:\.[#0]+)?`)

// formatDecimal formats every digit of d with a number or currency pattern.
func (l *localeData) formatDecimal(d *apd.Decimal, pattern string, format currencyFormat) string {
	pattern, negative, _ := strings.Cut(pattern, ";")
	groups := strings.Split(digitsPattern.FindStringSubmatch(pattern)[1], ",")
	if d.Sign() < 0 {
		pattern = cmp.Or(negative, "-"+pattern)
	}
	whole, fraction, hasFraction := strings.Cut(strings.TrimPrefix(d.Text('f'), "-"), ".")
	number := strings.Join(l.splitGroups(whole, groups), l.Group)
	if hasFraction {
		number += cmp.Or(format.Decimal, l.Decimal) + fraction
	}
	digits := []rune(l.Digits)
	number = strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return digits[r-'0']
		}
		return r
	}, number)

	span := digitsPattern.FindStringIndex(pattern)
	prefix, suffix := pattern[:span[0]], pattern[span[1]:]
	// A symbol such as USD is separated from the digits, unlike one such as $.
	needsSpace := func(r rune, _ int) bool { return !unicode.In(r, unicode.S, unicode.Z) }
	if strings.HasSuffix(prefix, "¤") && needsSpace(utf8.DecodeLastRuneInString(format.Symbol)) {
		prefix += "\u00a0"
	}
	if strings.HasPrefix(suffix, "¤") && needsSpace(utf8.DecodeRuneInString(format.Symbol)) {
		suffix = "\u00a0" + suffix
	}
	symbols := strings.NewReplacer("¤", format.Symbol, "-", l.Minus)
	return symbols.Replace(prefix) + number + symbols.Replace(suffix)
}

// splitGroups splits an integer into digit groups. groups is the pattern split at its commas, such as "#", "##" and
// "##0". The last element gives the size of the rightmost group, and groups[1] the size of the others.
func (l *localeData) splitGroups(whole string, groups []string) []string {
	size := len(groups[len(groups)-1])
	if len(groups) == 1 || len(whole) < size+l.MinGrouping {
		return []string{whole}
	}
	var parts []string
	for ; len(whole) > size; size = len(groups[1]) {
		parts = append(parts, whole[len(whole)-size:])
		whole = whole[:len(whole)-size]
	}
	parts = append(parts, whole)
	slices.Reverse(parts)
	return parts
}

var (
	categories = [...]string{plural.Zero: "zero", plural.One: "one", plural.Two: "two", plural.Few: "few", plural.Many: "many", plural.Other: "other"}
	selector   = lazyregexp.New(`^(=(0|[1-9]\d*)|` + strings.Join(categories[:], "|") + `)$`)
)

// Plural selects the text for count and replaces each # in it with the formatted count.
// cases alternates between a selector and its text. A selector is a CLDR plural
// category, or an exact count such as "=0".
func (f *Formatter) Plural(count string, cases []string) (string, error) {
	texts := make(map[string]string, len(cases)/2)
	for ; len(cases) > 0; cases = cases[2:] {
		if _, duplicate := texts[cases[0]]; duplicate || len(cases) < 2 || !selector.MatchString(cases[0]) {
			return "", errors.New("each text must follow a different category: zero, one, two, few, many, other, or an exact count such as =0")
		}
		texts[cases[0]] = cases[1]
	}
	if _, ok := texts["other"]; !ok {
		return "", errors.New(`the category "other" is required`)
	}
	d, err := parseDecimal(count)
	if err != nil {
		return "", err
	}
	shown, err := f.formatNumber(d, defaultDecimals, true)
	if err != nil {
		return "", err
	}
	d.Reduce(d) // the category depends on the digits that are shown
	text, ok := texts["="+d.Text('f')]
	if !ok {
		text, ok = texts[f.pluralCategory(d.Text('f'))]
	}
	if !ok {
		text = texts["other"]
	}
	return strings.ReplaceAll(text, "#", shown), nil
}

// pluralCategory returns the plural category of a decimal number without trailing zeros.
func (f *Formatter) pluralCategory(number string) string {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(number, "-"), ".")
	if len(whole) > 7 {
		whole = "1" + whole[len(whole)-6:] // the rules use only the last six digits
	}
	i, _ := strconv.Atoi(whole)
	t, _ := strconv.Atoi(fraction) // zero if there is none
	return categories[plural.Cardinal.MatchPlural(f.text, i, len(fraction), len(fraction), t, t)]
}
