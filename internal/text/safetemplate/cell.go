package safetemplate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	texttemplate "text/template"

	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// tableCell is the text of a table cell, which prints as written. An untyped cell is parsed only where a template
// needs a boolean, number, date or list.
type tableCell struct {
	text string
	// value is the cell's value in its declared type, or nil if it has none.
	value any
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

// TypedCell is like Cell, for a cell whose type is declared. value is its text as a string, json.Number, bool or []any
// of those. Conditions, functions and JSON use value. A string is still read in the table's locale where a template
// formats or orders it as a date or an amount, because JSON has no type for those.
func TypedCell(text, locale string, value any) any {
	return tableCell{text: text, value: value, locale: locale, fileLocale: locale}.typedTemplateValue()
}

// typedTemplateValue returns c itself, or its cellItems if its value is a list or is false in a condition.
func (c tableCell) typedTemplateValue() any {
	values, isList := c.value.([]any)
	if isTrue, _ := texttemplate.IsTrue(basicValue(c.value)); isTrue && !isList {
		return c
	}
	items := make(cellItems, 0, len(values)+1)
	for _, value := range values {
		if value != nil {
			item := tableCell{text: fmt.Sprint(value), value: value, locale: "en", fileLocale: c.fileLocale}
			items = append(items, item.typedTemplateValue())
		}
	}
	return append(items, c)[:len(items)]
}

// isConverted reports whether c has a declared type other than string.
func (c tableCell) isConverted() bool {
	_, isString := c.value.(string)
	return c.value != nil && !isString
}

// templateValue returns an untyped cell itself, or its cellItems if it is empty, false or a list.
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

// asTextCell is like asCell, but ok is false for a cell that was converted to another type.
func asTextCell(v any) (c tableCell, ok bool) {
	c, ok = asCell(v)
	return c, ok && !c.isConverted()
}

// cellValue returns the value of a typed cell, and the text of an untyped one. It returns other values unchanged.
func cellValue(v any) any {
	c, ok := asCell(v)
	switch {
	case !ok:
		return v
	case c.value != nil:
		return c.value
	}
	return c.text
}

// withoutCells applies cellValue to v and to its items, which are cells in a slice of a list.
func withoutCells(v any) any { return mapItems(cellValue(v), cellValue) }

// cellAsList returns the items of a cell that is a list, and otherwise the result of cellValue.
func cellAsList(v any) any {
	c, ok := asCell(v)
	if !ok {
		return v
	}
	_, isList := c.value.([]any)
	if c.value == nil {
		_, isList = cell.List(c.text)
	}
	if isList {
		return []any(v.(cellItems))
	}
	return basicValue(v)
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

// cellAsNumber returns a text cell as a json.Number, and otherwise the result of cellValue.
func cellAsNumber(v any) (any, error) {
	c, ok := asTextCell(v)
	if !ok {
		return cellValue(v), nil
	}
	digits, err := cell.Number(c.text, c.locale)
	return json.Number(digits), err
}

// cellAsDate returns a text cell as a string with the date in ISO 8601 form, and otherwise the result of cellValue.
func cellAsDate(v any) (any, error) {
	if c, ok := asTextCell(v); ok {
		return cell.Date(c.text, c.locale)
	}
	return cellValue(v), nil
}

// comparableValues converts the operands of a comparison to basic types. A text cell takes the type of the other
// operand. Compared with a string, a cell is parsed as a number or date only if ordering is true, so that eq .zip
// "01067" compares the text.
func comparableValues(a, b any, ordering bool) (_, _ any, err error) {
	c, isCell := asTextCell(a)
	other, bothCells := asTextCell(b)
	if !isCell && bothCells {
		b, a, err = comparableValues(b, a, ordering)
		return a, b, err
	}
	if b = basicValue(b); !isCell {
		return basicValue(a), b, nil
	}
	switch text := b.(type) {
	case bool:
		if value, ok := cell.Bool(c.text); ok && c.value == nil {
			return value, b, nil
		}
	case string:
		if !bothCells {
			other = tableCell{text: text, locale: "en"}
		}
		bothUntyped := bothCells && c.value == nil && other.value == nil
		if text != c.text && (ordering || bothUntyped) {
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
