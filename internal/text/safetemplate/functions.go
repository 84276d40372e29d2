package safetemplate

import (
	"encoding/json"
	"errors"
	"fmt"
	htmltemplate "html/template"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	texttemplate "text/template"
)

// customFunctions returns the template functions that this package defines. Some replace the
// text/template function of the same name.
func customFunctions() texttemplate.FuncMap {
	funcs := texttemplate.FuncMap{
		"upper":      stringFunc(strings.ToUpper),
		"lower":      stringFunc(strings.ToLower),
		"trim":       stringFunc(strings.TrimSpace),
		queryFunc:    stringFunc(url.QueryEscape),
		rawFunc:      stringFunc(identity),
		slackFunc:    stringFunc(strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace),
		"linebreaks": lineBreaks,
		"default":    orDefault,
		"join":       joinWith(identity),
		"index":      index,
		"slice":      slice,
		"printf":     printfWith(identity),
		"json":       toJSON,
		"eq":         equal,
		"ne":         notEqual,
		"len":        length,
		"lt":         func(a, b any) (bool, error) { return compareOrdered(a, b, func(c int) bool { return c < 0 }) },
		"le":         func(a, b any) (bool, error) { return compareOrdered(a, b, func(c int) bool { return c <= 0 }) },
		"gt":         func(a, b any) (bool, error) { return compareOrdered(a, b, func(c int) bool { return c > 0 }) },
		"ge":         func(a, b any) (bool, error) { return compareOrdered(a, b, func(c int) bool { return c >= 0 }) },
	}
	for name, f := range formats {
		funcs[name] = f.call
	}
	return funcs
}

// builtin lists the text/template functions that templates may call.
var builtin = [...]string{"and", "not", "or"}

// standardFunctions declares to the parser the functions of text/template that customFunctions does not replace. The
// walker rejects those that are not in builtin.
var standardFunctions = map[string]any{"and": true, "call": true, "html": true, "js": true, "not": true, "or": true, "print": true, "println": true}

// Functions returns the sorted names of the functions that a template may call:
//
//	upper s, lower s, trim s   s in upper or lower case, or without surrounding white space
//	default d v                v, or d when v is absent or empty: {{.name | default "friend"}}
//	join sep list              the items, separated by sep
//	printf format v…           as in Go, with widths of at most 999
//	urlquery s                 escaped for a URL's query
//	slackescape s              s without the control characters of Slack's mentions and links
//	linebreaks s               s escaped for HTML, with <br> at each line break
//	rawurl s                   s without automatic URL encoding
//	json v                     the value as JSON
//	eq a b… ne lt le gt ge     comparisons; numbers, and strings such as "9.50" and "$5", are ordered by value
//	index v key…               as in text/template; missing if v is missing
//	slice v from to            as in text/template, but never splits a character
//	money v currency ["minor"] an amount, formatted for the Locale
//	number v [decimals]        a number, formatted for the Locale
//	date v [style], time …     an RFC 3339 timestamp in the Locale's time zone
//	plural n category text…    the text for n's plural category, with # replaced by n
//	truncate n s               at most n characters of s, including an ellipsis
//	and or not len             as in text/template
func Functions() []string {
	names := slices.AppendSeq(slices.Clone(builtin[:]), maps.Keys(customFunctions()))
	slices.Sort(names)
	return names
}

// isAllowedFunction reports whether name is in Functions. The names of the walker's own functions start with "_".
func isAllowedFunction(name string) bool {
	return slices.Contains(builtin[:], name) || allFunctions()[name] != nil && !strings.HasPrefix(name, "_")
}

// allFunctions returns customFunctions and the functions that the walker inserts. The result must not be modified.
var allFunctions = sync.OnceValue(func() texttemplate.FuncMap {
	f := customFunctions()
	f[printFunc], f[jsonFunc] = printValue, printJSON
	f[nullFunc] = func(_ string, v any) (string, error) { return toExactJSON(v) }
	f[markFunc], f[safeFunc] = printMarker, checkSafeValue
	f[markedJoinFunc], f[markedPrintfFunc], f[checkedPrintfFunc] = joinWith(markValue), printfWith(markValue), checkedPrintf
	f[valueFunc] = func(_ string, v any) string { return markValue(fmt.Sprint(v)) }
	f[partFunc] = func(part, exception string, v any) (string, error) {
		if html, ok := v.(htmltemplate.HTML); ok { // returned by printValue
			v = string(html)
		}
		return stringFunc(urlEncoding{urlPart(part), urlException(exception)}.encode)(v)
	}
	return f
})

// calledFunctions returns the functions that the walked template calls. Each template keeps two copies of its
// functions, and all of them would take more memory than most templates do.
func (w *walker) calledFunctions() texttemplate.FuncMap {
	called := texttemplate.FuncMap{}
	add := func(name string) {
		if f := allFunctions()[name]; f != nil {
			called[name] = f
		}
	}
	for _, f := range w.functions {
		add(f.Ident)
	}
	for _, p := range w.prints {
		for _, c := range p.Pipe.Cmds {
			add(functionName(c))
		}
	}
	return called
}

// stringFunc adapts f for templates and limits the size of its result. Otherwise a loop that
// repeats {{$x = urlquery $x}} could exhaust memory without printing anything.
func stringFunc(f func(string) string) func(any) (string, error) {
	return func(v any) (string, error) {
		s, err := plainText(v)
		if err != nil {
			return "", err
		}
		return checkOutputLimit(f(s))
	}
}

func checkOutputLimit(s string) (string, error) {
	if len(s) > MaxOutput {
		return "", errTooLong
	}
	return s, nil
}

func orDefault(d, v any) any {
	switch v := basicValue(v).(type) {
	case nil:
		return d
	case string:
		if v == "" {
			return d
		}
	case []any:
		if len(v) == 0 {
			return d
		}
	}
	return v
}

// joinWith returns the template function join, which passes each item through wrap.
func joinWith(wrap func(string) string) func(string, any) (string, error) {
	return func(sep string, list any) (string, error) {
		items, ok := cellAsList(list).([]any)
		if !ok {
			return "", errors.New("join requires a list")
		}
		parts := make([]string, len(items))
		total := 0
		for i, item := range items {
			s, err := plainText(item)
			if err != nil {
				return "", err
			}
			if total += len(s) + len(sep); total > MaxOutput {
				return "", errTooLong
			}
			parts[i] = wrap(s)
		}
		return strings.Join(parts, sep), nil
	}
}

func toJSON(v any) (string, error) { return encodeJSON(normalizeNumbers(basicValue(withoutCells(v)))) }

// toExactJSON is like toJSON, but keeps every digit of a long decimal.
func toExactJSON(v any) (string, error) {
	v = withoutCells(v)
	if _, isNumber := v.(json.Number); !isNumber {
		v = basicValue(v)
	}
	return encodeJSON(keepLongDecimals(v))
}

func encodeJSON(v any) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return "", errors.New("the value cannot be encoded as JSON")
	}
	return checkOutputLimit(strings.TrimSuffix(b.String(), "\n"))
}

// printValue converts the result of an action for output. source is the action's text, for errors.
func printValue(source string, v any) (any, error) {
	if c, ok := asCell(v); ok {
		return c.text, nil
	}
	switch v := v.(type) {
	case string, bool:
		return v, nil
	case TrustedHTML:
		return htmltemplate.HTML(v), nil
	}
	s, err := plainText(v)
	if err != nil {
		return nil, fmt.Errorf("%s %w", source, err)
	}
	return s, nil
}

func printJSON(source string, v any) (string, error) {
	if v == nil {
		return "", fmt.Errorf("%s %w", source, errNotSet)
	}
	return toExactJSON(v)
}

var errNotSet = errors.New("is not set")

// plainText converts a scalar to text. Numbers are written without an exponent.
func plainText(v any) (string, error) {
	switch v := basicValue(v).(type) {
	case nil:
		return "", errNotSet
	case string:
		return v, nil
	case bool:
		return strconv.FormatBool(v), nil
	case int:
		return strconv.Itoa(v), nil
	case int64:
		return strconv.FormatInt(v, 10), nil
	case StrictInt:
		return strconv.FormatInt(int64(v), 10), nil
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), nil
	case json.Number:
		return v.String(), nil
	case []any:
		return "", errors.New("is a list; use range, join or json")
	case map[string]any:
		return "", errors.New("is an object; select one of its fields or use json")
	default:
		return "", fmt.Errorf("has type %T, which cannot be printed", v)
	}
}

// normalizeNumbers converts each number in v to int64 if it is an integer that fits, and otherwise
// to float64. A json.Number that is too large for these is unchanged.
func normalizeNumbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		if i, err := v.Int64(); err == nil {
			return i
		}
		if f, err := v.Float64(); err == nil && strings.ContainsAny(v.String(), ".eE") {
			return normalizeNumbers(f)
		}
		return v
	case int:
		return int64(v)
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < 1<<53 {
			return int64(v)
		}
		return v
	default:
		return mapItems(v, normalizeNumbers)
	}
}

// normalizeExact is like normalizeNumbers, but leaves a fraction as a json.Number, so that the
// formatting functions receive every digit. Other functions convert it with basicValue.
func normalizeExact(v any) any {
	switch n := v.(type) {
	case []any, map[string]any:
		return mapItems(v, normalizeExact)
	case json.Number:
		i, isInt := normalizeNumbers(n).(int64)
		digits, fraction, _ := strings.Cut(n.String(), ".")
		if isInt && (i == 0 || digits == strconv.FormatInt(i, 10) && strings.Trim(fraction, "0") == "") {
			return i
		}
		return v
	}
	return normalizeNumbers(v)
}

// basicValue normalizes a json.Number, converts TrustedHTML to a string, and replaces a cell with its cellValue.
func basicValue(v any) any {
	switch v := cellValue(v).(type) {
	case json.Number:
		return normalizeNumbers(v)
	case TrustedHTML:
		return string(v)
	default:
		return v
	}
}

// mapItems copies a list or object, applying f to each item. Other values are unchanged.
func mapItems(v any, f func(any) any) any {
	switch v := v.(type) {
	case []any:
		made := make([]any, len(v))
		for i := range v {
			made[i] = f(v[i])
		}
		return made
	case map[string]any:
		made := make(map[string]any, len(v))
		for k := range v {
			made[k] = f(v[k])
		}
		return made
	default:
		return v
	}
}
