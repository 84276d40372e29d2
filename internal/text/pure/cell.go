package pure

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// tableCell is untyped text from a table cell. It prints as written, and is parsed only where a template needs a
// boolean, number, date or list.
type tableCell struct {
	text string
	// locale determines how numbers and dates are spelled.
	locale string
	// fileLocale determines the calendar. It differs from locale in the items of a list.
	fileLocale string
}

// cellItems represents a table cell that is empty, false or a list. It is a slice because text/template ranges
// over slices and treats an empty one as false. The original tableCell is hidden in the spare capacity.
type cellItems []any

// Cell returns template data for the text of a table cell, such as f, 2.500 or {a,b}. locale
// is the locale in which the table was written, or "" if it is unknown.
func Cell(text, locale string) any {
	return tableCell{text: text, locale: locale, fileLocale: locale}.templateValue()
}

// templateValue returns c itself, or its cellItems if it is empty, false or a list.
func (c tableCell) templateValue() any {
	texts, isList := cell.List(c.text)
	if value, isBool := cell.Bool(c.text); !isList && (value || !isBool) && c.text != "" {
		return c
	}
	items := make(cellItems, 0, len(texts)+1)
	for _, text := range texts {
		item := tableCell{text: text, locale: "en", fileLocale: c.fileLocale} // arrays always have decimal points
		items = append(items, item.templateValue())
	}
	return append(items, c)[:len(texts)]
}

func asCell(v any) (c tableCell, ok bool) {
	if items, ok := v.(cellItems); ok {
		v = items[:len(items)+1][len(items)]
	}
	c, ok = v.(tableCell)
	return c, ok
}

// cellAsList returns the items of a cell that is a list, and the text of any other cell. It
// returns other values unchanged.
func cellAsList(v any) any {
	c, ok := asCell(v)
	if !ok {
		return v
	}
	if _, isList := cell.List(c.text); isList {
		return []any(v.(cellItems))
	}
	return c.text
}

// length replaces text/template's len, which cannot measure a cell.
func length(v any) (int, error) {
	switch v := reflect.Indirect(reflect.ValueOf(cellAsList(v))); v.Kind() {
	case reflect.Invalid:
		return 0, errNotSet
	case reflect.String, reflect.Slice, reflect.Array, reflect.Map:
		return v.Len(), nil
	default:
		return 0, fmt.Errorf("len of type %s", v.Type())
	}
}

// cellAsNumber returns a cell as a json.Number, and other values unchanged.
func cellAsNumber(v any) (any, error) {
	c, ok := asCell(v)
	if !ok {
		return v, nil
	}
	digits, err := cell.Number(c.text, c.locale)
	return json.Number(digits), err
}

// cellAsDate returns a cell as a string with the date in ISO 8601 form, and other values
// unchanged.
func cellAsDate(v any) (any, error) {
	if c, ok := asCell(v); ok {
		return cell.Date(c.text, c.locale)
	}
	return v, nil
}

// comparableValues converts the operands of a comparison to basic types. A table cell takes the type of the other
// operand. Compared with a string, a cell is parsed as a number or date only if ordering is true, so that eq .zip
// "01067" compares the text.
func comparableValues(a, b any, ordering bool) (_, _ any, err error) {
	c, isCell := asCell(a)
	other, bothCells := asCell(b)
	if !isCell && bothCells {
		b, a, err = comparableValues(b, a, ordering)
		return a, b, err
	}
	if b = basicValue(b); !isCell {
		return basicValue(a), b, nil
	}
	switch text := b.(type) {
	case bool:
		if value, ok := cell.Bool(c.text); ok {
			return value, b, nil
		}
	case string:
		if !bothCells {
			other = tableCell{text: text, locale: "en"}
		}
		if text != c.text && (ordering || bothCells) {
			return comparableCells(c, other, ordering)
		}
	case int, int64, float64, json.Number:
		if n, err := cellAsNumber(c); !errors.Is(err, cell.ErrNotNumber) {
			return basicValue(n), b, err
		}
	}
	return c.text, b, nil
}

// identifier matches a number that is more likely a postal code, phone number or hash.
var identifier = lazyregexp.New(`^(0\d|\+)|[eE]`)

// comparableCells returns two numbers if both cells are numbers, and otherwise two strings.
// For ordering, it rewrites dates so that they sort correctly.
func comparableCells(a, b tableCell, ordering bool) (_, _ any, err error) {
	x, errA := cellAsNumber(a)
	y, errB := cellAsNumber(b)
	if !ordering && (errA != nil || errB != nil || identifier.MatchString(a.text) || identifier.MatchString(b.text)) {
		return a.text, b.text, nil
	}
	if !errors.Is(errA, cell.ErrNotNumber) && !errors.Is(errB, cell.ErrNotNumber) {
		return basicValue(x), basicValue(y), cmp.Or(errA, errB)
	}
	x, errA = cell.Date(a.text, a.locale)
	y, errB = cell.Date(b.text, b.locale)
	return x, y, cmp.Or(errA, errB)
}
