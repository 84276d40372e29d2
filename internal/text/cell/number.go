package cell

import (
	"errors"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/localize"
)

// ErrNotNumber is the error of Number for text that is not a number in any locale.
var ErrNotNumber = errors.New("the value must be a number without a unit or currency symbol, such as 1234.50")

var (
	errAmbiguousNumber = errors.New("the number's separator can mark either thousands or decimals; set the file's locale, such as -file-locale de-DE or en-US")
	errRounded         = errors.New("a spreadsheet has rounded the number; format the column as text and export it again")

	// normalizeMarks replaces each thousands separator that is never a decimal mark with "_".
	normalizeMarks = strings.NewReplacer(" ", "_", "\u00a0", "_", "\u202f", "_", "\u2009", "_", "'", "_", "’", "_", "\u2212", "-", "_", "?")
	rounded        = lazyregexp.New(`^\d([.,]\d+)?E\+(1[1-9]|[2-9]\d)$`)
	// Groups of two digits are the Indian style, as in 12,34,567.
	withDecimalPoint = lazyregexp.New(`^[-+]?(\d+|[1-9]\d{0,2}((,\d{3})+|(_\d{3})+)|[1-9]\d?(,\d\d)+,\d{3})(\.\d+)?$|^[-+]?\d+(\.\d+)?[eE][-+]?\d{1,3}$`)
	withDecimalComma = lazyregexp.New(`^[-+]?(\d+|[1-9]\d{0,2}((\.\d{3})+|(_\d{3})+))(,\d+)?$|^[-+]?\d+(,\d+)?[eE][-+]?\d{1,3}$`)
	leadingZeros     = lazyregexp.New(`^(-?)0+(\d)`)
	fromPoint        = strings.NewReplacer("+", "", "_", "", ",", "")
	fromComma        = strings.NewReplacer("+", "", "_", "", ".", "", ",", ".")
)

// Number converts a number such as 1.234,50 to a JSON number, 1234.50. locale matters only for an ambiguous number such as
// 2.500, which is an error without it.
func Number(s, locale string) (string, error) {
	if rounded.MatchString(s) {
		return "", errRounded
	}
	s = normalizeMarks.Replace(s)
	point, comma := withDecimalPoint.MatchString(s), withDecimalComma.MatchString(s)
	if i := strings.IndexAny(s, ".,"); point && comma && i >= 0 {
		sample := ""
		if locale != "" {
			sample, _ = localize.New(locale, "", "").Number("1234567.8")
		}
		isDecimal := strings.HasSuffix(sample, s[i:i+1]+"8")
		if !isDecimal && !strings.Contains(sample, s[i:i+1]+"567") {
			return "", errAmbiguousNumber
		}
		point = isDecimal == (s[i] == '.')
	}
	switch {
	case point:
		return leadingZeros.ReplaceAllString(fromPoint.Replace(s), "$1$2"), nil
	case comma:
		return leadingZeros.ReplaceAllString(fromComma.Replace(s), "$1$2"), nil
	}
	return "", ErrNotNumber
}
