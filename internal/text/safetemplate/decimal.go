package safetemplate

import (
	"encoding/json"
	"strconv"
	"strings"
)

// keepLongDecimals is like normalizeNumbers, but leaves a json.Number unchanged if a float64 would round it. The form
// JSON then prints every digit. Functions convert the number with basicValue.
func keepLongDecimals(v any) any {
	switch n := v.(type) {
	case []any, map[string]any:
		return mapItems(v, keepLongDecimals)
	case json.Number:
		if isLongDecimal(n) {
			return v
		}
	}
	return normalizeNumbers(v)
}

// isLongDecimal reports whether n has a fraction or an exponent, and prints with other digits as a float64.
func isLongDecimal(n json.Number) bool {
	const exactDigits = 15
	if len(n) <= exactDigits || !strings.ContainsAny(n.String(), ".eE") {
		return false
	}
	f, err := n.Float64()
	return err == nil && f != 0 && significantDigits(n.String()) != significantDigits(strconv.FormatFloat(f, 'e', -1, 64))
}

func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(onlyDigits(mantissa), "0")
}
