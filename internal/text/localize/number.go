package localize

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/bojanz/currency"
	"github.com/cockroachdb/apd/v3"
	"golang.org/x/text/feature/plural"
)

const (
	// maxWholeDigits and maxDecimals keep a rounded number within the 39 digits that
	// package currency supports.
	maxWholeDigits = 20
	maxDecimals    = 18
	// defaultDecimals is the most decimal places in CLDR's standard number pattern.
	defaultDecimals = 3
)

var decimalSyntax = regexp.MustCompile(`^[-+]?\d{1,100}(\.\d{1,100})?([eE][-+]?\d{1,3})?$`)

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

// Money formats an amount, rounded to the decimal places of its ISO 4217 currency. If
// minor is set, the amount is an integer in the currency's minor unit, such as cents.
func (f *Formatter) Money(amount, code string, minor bool) (string, error) {
	d, err := parseDecimal(amount)
	if err != nil {
		return "", err
	}
	code = strings.ToUpper(code)
	decimals, ok := currency.GetDigits(code)
	if !ok {
		return "", errors.New("the currency must be an ISO 4217 code such as EUR")
	}
	if minor {
		if d.Reduce(d); d.Exponent < 0 {
			return "", errors.New("an amount in minor units must be an integer")
		}
		d.Exponent -= int32(decimals)
	}
	return f.format(d, code, decimals, decimals)
}

// Number formats a number with up to three decimal places.
func (f *Formatter) Number(number string) (string, error) {
	d, err := parseDecimal(number)
	if err != nil {
		return "", err
	}
	return f.format(d, "", 0, defaultDecimals)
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
	return f.format(d, "", uint8(n), uint8(n))
}

// format rounds d in place and formats it, as a plain number if code is empty.
func (f *Formatter) format(d *apd.Decimal, code string, minDigits, maxDigits uint8) (string, error) {
	if err := round(d, maxDigits); err != nil {
		return "", err
	}
	formatter := currency.NewFormatter(currency.NewLocale(f.recipient.String()))
	formatter.MinDigits, formatter.MaxDigits = minDigits, maxDigits
	if code == "" {
		code, formatter.CurrencyDisplay = "USD", currency.DisplayNone
	}
	amount, err := currency.NewAmount(d.Text('f'), code)
	if err != nil {
		return "", errors.New("the value is out of range")
	}
	s := formatter.Format(amount)
	if formatter.CurrencyDisplay == currency.DisplayNone {
		s = strings.Trim(s, "\u00a0\u200f") // padding of the omitted symbol
	}
	return s, nil
}

var (
	categories = [...]string{plural.Zero: "zero", plural.One: "one", plural.Two: "two", plural.Few: "few", plural.Many: "many", plural.Other: "other"}
	selector   = regexp.MustCompile(`^(=(0|[1-9]\d*)|` + strings.Join(categories[:], "|") + `)$`)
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
	shown, err := f.format(d, "", 0, defaultDecimals)
	if err != nil {
		return "", err
	}
	d.Reduce(d) // the category depends on the digits that are shown
	text, ok := texts["="+d.Text('f')]
	if !ok {
		text, ok = texts[f.category(d.Text('f'))]
	}
	if !ok {
		text = texts["other"]
	}
	return strings.ReplaceAll(text, "#", shown), nil
}

// category returns the plural category of a decimal number without trailing zeros.
func (f *Formatter) category(number string) string {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(number, "-"), ".")
	if len(whole) > 7 {
		whole = "1" + whole[len(whole)-6:] // the rules use only the last six digits
	}
	i, _ := strconv.Atoi(whole)
	t, _ := strconv.Atoi(fraction) // zero if there is none
	return categories[plural.Cardinal.MatchPlural(f.text, i, len(fraction), len(fraction), t, t)]
}
