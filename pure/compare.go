package pure

import (
	"cmp"
	"errors"
	"reflect"
)

// equal reports whether a equals any of the other arguments. Numbers are compared by value,
// whatever their Go type. Values of different kinds are not equal.
func equal(a, b any, more ...any) (bool, error) {
	for _, x := range append([]any{b}, more...) {
		a, x, err := comparableValues(a, x, false)
		if err != nil {
			return false, err
		}
		if c, ok := compareNumbers(a, x); ok && c == 0 || reflect.DeepEqual(a, x) {
			return true, nil
		}
	}
	return false, nil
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
	return want(cmp.Compare(s, t)), nil
}

func compareNumbers(a, b any) (int, bool) {
	i, isInt := asInt(a)
	j, alsoInt := asInt(b)
	if isInt && alsoInt {
		return cmp.Compare(i, j), true
	}
	f, isNumber := asFloat(a)
	g, alsoNumber := asFloat(b)
	return cmp.Compare(f, g), isNumber && alsoNumber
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
