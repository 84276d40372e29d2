package templates

// CSV files and some database drivers supply numbers and booleans as text. This file converts such values in the push
// fields that have a fixed type, and turns a missing value into "", which omits the field.

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/provider/pushoptions"
	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// zeroFraction matches the end of a count that was exported as a decimal. Three zeros could mean thousands.
var zeroFraction = lazyregexp.New(`[.,]00?$`)

// convertCount converts a rendered badge. It rejects a sign, because other push services read "+1" as an increment.
func convertCount(v any) (any, error) {
	if isBlank(v) {
		return "", nil
	}
	digits := zeroFraction.ReplaceAllString(trimmedText(v), "")
	count, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return nil, errors.New("the rendered value must be a non-negative integer")
	}
	return int64(count), nil
}

// convertOption converts a rendered option, and the fields of a mapping in place. It leaves an invalid value unchanged
// for Option.Check to report.
func convertOption(o *pushoptions.Option, v any) any {
	isText := o.Type == pushoptions.String || o.Type == pushoptions.URL
	if !isText && isBlank(v) {
		return ""
	}
	switch o.Type {
	case pushoptions.Bool, pushoptions.Bit:
		return convertBool(o.Type, v)
	case pushoptions.Fraction, pushoptions.Number:
		if text, ok := v.(string); ok {
			return numberOrText(text)
		}
	case pushoptions.Object:
		fields, _ := v.(map[string]any)
		for name, value := range fields {
			fields[name] = convertOption(o.Field(name), value) // the names were checked when the file was loaded
		}
	case pushoptions.String, pushoptions.URL, pushoptions.List, pushoptions.JSON, pushoptions.Time:
	}
	return v
}

func convertBool(t pushoptions.Type, v any) any {
	if _, isNumber := v.(int64); isNumber && t == pushoptions.Bit {
		return v
	}
	if value, ok := cell.Bool(trimmedText(v)); ok {
		return value
	}
	return v
}

func numberOrText(text string) any {
	digits, err := cell.Number(strings.TrimSpace(text), "")
	if err != nil {
		return text
	}
	return convertNumbers(json.Number(digits), false)
}

func trimmedText(v any) string { return strings.TrimSpace(fmt.Sprint(v)) }
