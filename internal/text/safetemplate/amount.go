package safetemplate

import (
	"errors"
	"math/big"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// amountAffix is a sign, a currency or a percent sign. A currency code needs a space, unlike the prefix of an ID.
	amountAffix = `(?:[-+−()%\s\p{Zs}]|[A-Z]{0,2}\p{Sc}|\pL{1,3}\.?\p{Zs}|\p{Zs}\pL{1,3}\.?)*`
	// wholeDigits is an integer with any separators. Groups of two digits are Indian.
	wholeDigits = `(?:0|[1-9]\d*|[1-9]\d{0,2}(?:,\d\d)*(?:[,.'’_\p{Zs}]\d{3})+)`
)

var (
	// formattedAmount matches amounts such as 1,200.00, 12,50 € and $5, but not dates or versions such as 1.2.3. It
	// captures the prefix, the number and the suffix.
	formattedAmount = lazyregexp.New(`^(` + amountAffix + `)(` + wholeDigits + `(?:[.,]\d+)?|\.\d+)(` + amountAffix + `)$`)
	wholePart       = lazyregexp.New(`^` + wholeDigits + `?$`)
	phoneNumber     = lazyregexp.New(`^\+\d+$`)
	// leadingSymbol matches the prefix of $1,200. The locales that omit the space after a symbol have decimal points.
	leadingSymbol = lazyregexp.New(`\p{Sc}$`)
	withoutSign   = strings.NewReplacer("-", "", "−", "", "+", "")

	errAmounts = errors.New("cannot compare a formatted amount with a value in another format; " +
		"pass a plain decimal such as 1200.00, and format it in the template")
)

// amount is a formatted amount. prefix has no sign.
type amount struct {
	prefix, number, suffix string
	isNegative             bool
}

func parseAmount(s string) (a amount, ok bool) {
	const maxLength = 100 // keeps comparisons in a loop cheap
	if len(s) > maxLength || phoneNumber.MatchString(s) {
		return a, false
	}
	m := formattedAmount.FindStringSubmatch(s)
	if m == nil {
		return a, false
	}
	return amount{prefix: withoutSign.Replace(m[1]), number: m[2], suffix: m[3], isNegative: strings.ContainsAny(m[1], "-−")}, true
}

// compareAmounts compares two strings that are not both plain decimals. areAmounts is false unless both are amounts,
// whose byte order is meaningless.
func compareAmounts(s, t string) (order int, areAmounts bool, err error) {
	a, isAmount := parseAmount(s)
	b, alsoAmount := parseAmount(t)
	isPlain, alsoPlain := plainDecimal.MatchString(s), plainDecimal.MatchString(t)
	switch {
	case s == t || !isAmount && !isPlain || !alsoAmount && !alsoPlain:
		return 0, false, nil
	case isPlain || alsoPlain || a.prefix != b.prefix || a.suffix != b.suffix:
		return 0, true, errAmounts
	case strings.ContainsAny(a.prefix+a.suffix, "()-−"): // accountants write negative amounts so, but others do not
		return 0, true, errAmounts
	}
	// The locale is unknown, so each decimal mark that suits both amounts must give the same order.
	var orders []int
	for _, mark := range []string{".", ","} {
		x, y := a.value(mark), b.value(mark)
		if x != nil && y != nil {
			orders = append(orders, x.Cmp(y))
		}
	}
	switch {
	case len(orders) == 1, len(orders) == 2 && orders[0] == orders[1]:
		return orders[0], true, nil
	case len(orders) == 2 && leadingSymbol.MatchString(a.prefix) && !strings.Contains(a.number+b.number, "."):
		return orders[0], true, nil
	}
	return 0, true, errAmounts
}

// value returns the amount's value for a decimal mark, or nil if its digits cannot be read with that mark.
func (a amount) value(mark string) *big.Rat {
	whole, fraction, _ := strings.Cut(a.number, mark)
	if !wholePart.MatchString(whole) || onlyDigits(fraction) != fraction {
		return nil
	}
	value, _ := new(big.Rat).SetString(onlyDigits(whole) + "." + fraction + "0") // it has only digits and a point
	if a.isNegative {
		value.Neg(value)
	}
	return value
}

func onlyDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if r < '0' || r > '9' {
			return -1
		}
		return r
	}, s)
}
