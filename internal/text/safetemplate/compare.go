package safetemplate

import (
	"cmp"
	"errors"
	"math/big"
	"reflect"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// equal reports whether a equals any of the other arguments. Numbers are compared by value,
// whatever their Go type, and so are a number and a decimal string. Two strings must be identical,
// because "1.1" and "1.10" may be versions. Other values of different kinds are not equal.
func equal(a, b any, more ...any) (bool, error) {
	for _, x := range append([]any{b}, more...) {
		a, x, err := comparableValues(a, x, false)
		if err != nil {
			return false, err
		}
		if equalValues(a, x) {
			return true, nil
		}
	}
	return false, nil
}

func equalValues(a, b any) bool {
	s, isString := a.(string)
	t, alsoString := b.(string)
	if isString && alsoString {
		return s == t
	}
	if c, ok := compareNumbers(a, b); ok {
		return c == 0
	}
	return reflect.DeepEqual(a, b)
}

func notEqual(a, b any) (bool, error) {
	same, err := equal(a, b)
	return !same, err
}

func compareOrdered(a, b any, want func(int) bool) (bool, error) {
	a, b, err := comparableValues(a, b, true)
	if err != nil {
		return false, err
	}
	if c, ok := compareNumbers(a, b); ok {
		return want(c), nil
	}
	s, isString := a.(string)
	t, alsoString := b.(string)
	if !isString || !alsoString {
		return false, errors.New("can only compare two numbers or two strings")
	}
	if c, areAmounts, err := compareAmounts(s, t); areAmounts {
		return want(c), err
	}
	return want(cmp.Compare(s, t)), nil
}

// compareNumbers compares numbers and decimal strings by value. It returns false for anything else.
func compareNumbers(a, b any) (int, bool) {
	i, isInt := asInt(a)
	j, alsoInt := asInt(b)
	if isInt && alsoInt {
		return cmp.Compare(i, j), true
	}
	f, isNumber := asFloat(a)
	g, alsoNumber := asFloat(b)
	if isNumber && alsoNumber {
		return cmp.Compare(f, g), true
	}
	x, isDecimal := asDecimal(a)
	y, alsoDecimal := asDecimal(b)
	if !isDecimal || !alsoDecimal {
		return 0, false
	}
	return x.Cmp(y), true
}

// plainDecimal matches an amount. A leading zero, plus sign or exponent suggests a postal code, phone number or hash
// instead. The length is limited to keep comparisons in a loop cheap.
var plainDecimal = lazyregexp.New(`^-?(0|[1-9]\d{0,99})(\.\d{1,100})?$`)

// asDecimal returns the exact value of v as it is printed, so that the float 19.99 equals the string "19.99".
func asDecimal(v any) (*big.Rat, bool) {
	s, err := plainText(v)
	if err != nil || !plainDecimal.MatchString(s) {
		return nil, false
	}
	return new(big.Rat).SetString(s)
}

func asInt(v any) (int64, bool) {
	switch v := v.(type) {
	case int:
		return int64(v), true
	case StrictInt:
		return int64(v), true
	case int64:
		return v, true
	default:
		return 0, false
	}
}

func asFloat(v any) (float64, bool) {
	if i, ok := asInt(v); ok {
		return float64(i), true
	}
	f, ok := v.(float64)
	return f, ok
}
