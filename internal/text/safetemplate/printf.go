package safetemplate

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// StrictInt is an integer that printf does not convert for verbs such as %f and
// %s. It is meant as placeholder data for dry runs, which skip a template that
// expects another kind of value.
type StrictInt int64

var (
	// directive matches one printf directive. Its groups are the flags with width
	// and precision, the explicit argument index, and the verb.
	directive = lazyregexp.New(`(?s)%([-+# 0]*\d*(?:\.\d*)?)(?:\[(\d+)\])?(.?)`)
	// largeWidth matches anything that could be a width or precision above 999.
	largeWidth = lazyregexp.New(`\d{4}|\*`)

	errArgCount = errors.New("the number of arguments does not match the verbs in the format")
)

// maxDigits limits the cost of converting a number that does not fit in an int64.
const maxDigits = 1000

// printfWith returns the template function printf, which passes each formatted argument
// through wrap.
func printfWith(wrap func(string) string) func(string, ...any) (string, error) {
	return func(format string, args ...any) (string, error) { return sprintf(wrap, format, args) }
}

// sprintf is like fmt.Sprintf, but converts each number to the type that its verb
// expects, and returns an error where fmt would print one.
func sprintf(wrap func(string) string, format string, args []any) (string, error) {
	if largeWidth.MatchString(format) {
		return "", errors.New("the format must not contain * or more than 3 consecutive digits; widths are limited to 999, and literal text can go outside printf")
	}
	texts := make([]string, len(args))
	for i, arg := range args {
		var err error
		if texts[i], err = plainText(arg); err != nil {
			return "", fmt.Errorf("argument %d %w", i+1, err)
		}
	}
	var out strings.Builder
	next, indexed := 0, false
	for _, m := range directive.FindAllStringSubmatch(format, -1) {
		literal, rest, _ := strings.Cut(format, m[0])
		out.WriteString(literal)
		format = rest
		options, position, verb := m[1], m[2], m[3]
		if n, err := strconv.Atoi(position); err == nil {
			next, indexed = n-1, true
		}
		if verb == "%" {
			out.WriteByte('%')
			continue
		}
		if verb == "" || next < 0 || next >= len(args) {
			return "", errArgCount
		}
		arg, text := args[next], texts[next]
		if _, isCell := asCell(arg); isCell && strings.Contains("deEfFgG", verb) {
			var err error
			if arg, err = cellAsNumber(arg); err != nil {
				return "", err
			}
			text, _ = plainText(arg)
		}
		arg, ok := convertForVerb(verb, basicValue(arg), text)
		if !ok {
			return "", fmt.Errorf("argument %d does not match its verb; use %%d for an integer, %%f for any number or %%s for a string", next+1)
		}
		out.WriteString(wrap(fmt.Sprintf("%"+options+verb, arg)))
		if out.Len() > MaxOutput {
			return "", errTooLong
		}
		next++
	}
	if !indexed && next < len(args) {
		return "", errArgCount
	}
	return checkOutputLimit(out.String() + format)
}

// convertForVerb returns v, whose plain form is text, as a type that fmt accepts
// for verb. JSON has a single number type, so 20 and 20.00 must both work with %d
// and %f. A fraction is never truncated to fit an integer verb.
func convertForVerb(verb string, v any, text string) (converted any, ok bool) {
	const integerVerbs, floatVerbs = "bdoOxX", "eEfFgG"
	in := func(verbs string) bool { return strings.Contains(verbs, verb) }
	if in("vT") {
		return v, true
	}
	switch v.(type) {
	case string:
		return v, in("sqxX")
	case bool:
		return v, in("t")
	case StrictInt:
		return v, in(integerVerbs + "cqU")
	case int, int64:
		if in(integerVerbs + "cqU") {
			return v, true
		}
	case float64:
		if in(floatVerbs) || in("bxX") && strings.Contains(text, ".") {
			return v, true
		}
	case json.Number:
		if in("q") {
			return v, true
		}
	}
	if in("s") {
		return text, true
	}
	if len(text) > maxDigits {
		return nil, false
	}
	n, isInteger := new(big.Int).SetString(text, 10)
	if !isInteger || !in(floatVerbs) {
		return n, isInteger && in(integerVerbs)
	}
	if f, accuracy := n.Float64(); accuracy == big.Exact {
		return f, true
	}
	return new(big.Float).SetInt(n), true
}
