// Package cell interprets the cells of exported tables. CSV has no types, and each database,
// spreadsheet and locale has its own spelling of booleans, numbers, dates and lists.
//
// Errors never quote a value, which could be secret.
package cell

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var (
	nullWords = strings.Fields(`\N NULL null (null) [NULL] <null> <NA> NaN NaT #N/A #NV #N/D #N/B`)
	// ambiguousNulls can be real values in free text, such as the country NA.
	ambiguousNulls = []string{"", "-", "None", "NA", "N/A"}
	errorWords     = strings.Fields(`#NULL! #REF! #VALUE! #NAME? #NUM! #DIV/0! #ERROR! #SPILL! #WERT! #BEZUG! #VALEUR! #¡VALOR! #VALORE! #VALOR!`)
	trueWords      = strings.Fields(`true t yes y on 1 wahr vrai verdadero vero verdadeiro waar sant sand sann tosi prawda pravda
		igaz doğru истина ja oui sí sì sim tak kyllä 是`)
	falseWords = strings.Fields(`false f no n off falsch faux falso onwaar falskt falsk usann epätosi fałsz nepravda
		hamis yanliş yanlış ложь nein non não nee nej nie ei 否 ψευδεσ ψευδές n/a`)
	zero = lazyregexp.New(`^-?(\p{Sc}\pZ?)?(0|0?[.,]0+)(e[-+]?\d+)?(\pZ?[\p{Sc}%])?$`)
)

// IsNull reports whether s marks a missing value, as \N and #N/A do. "Null", "None" and "NA"
// do not, because they can be names.
func IsNull(s string) bool { return slices.Contains(nullWords, s) }

// IsMissing is like IsNull, for a column that holds no free text, such as IDs, times, statuses or addresses. It ignores
// case, and also accepts the empty cell and the words that could be real values elsewhere.
func IsMissing(s string) bool {
	matches := func(word string) bool { return strings.EqualFold(s, word) }
	return slices.ContainsFunc(nullWords, matches) || slices.ContainsFunc(ambiguousNulls, matches)
}

// Check returns an error if s is a spreadsheet's formula error, or a long number that a spreadsheet has rounded to
// scientific notation.
func Check(s string) error {
	switch {
	case slices.Contains(errorWords, s):
		return errors.New("the value is a spreadsheet error; correct the formula and export the file again")
	case strings.Contains(s, "E+") && rounded.MatchString(s):
		return errRounded
	}
	return nil
}

// Bool parses a boolean such as t, FALSE, 0, yes or FALSCH. Python's None and R's NA are false. ok
// is false for other text.
func Bool(s string) (value, ok bool) {
	if s == "None" || s == "NA" {
		return false, true
	}
	s = strings.ToLower(s)
	if slices.Contains(trueWords, s) {
		return true, true
	}
	return false, slices.Contains(falseWords, s) || zero.MatchString(s)
}

var (
	// arrayItem matches the first item of a Postgres array, and the delimiter after it.
	arrayItem = lazyregexp.New(`(?s)^(?:"((?:[^"\\]|\\.)*)"|([^"\\{},]+))(,|\}$)`)
	escape    = lazyregexp.New(`(?s)\\(.)`)
)

// List parses a Postgres array such as {a,"b c"}, or a JSON array of scalars. It omits null
// items. ok is false for other text, including nested arrays.
func List(s string) (items []string, ok bool) {
	if strings.HasPrefix(s, "[") {
		return parseJSONArray(s)
	}
	rest, ok := strings.CutPrefix(s, "{")
	if !ok || rest == "}" {
		return nil, ok
	}
	for {
		m := arrayItem.FindStringSubmatch(rest)
		switch {
		case m == nil:
			return nil, false
		case m[2] == "":
			items = append(items, escape.ReplaceAllString(m[1], "$1"))
		case m[2] != "NULL":
			items = append(items, strings.TrimSpace(m[2]))
		}
		if rest = rest[len(m[0]):]; m[3] == "}" {
			return items, true
		}
	}
}

// ListValue is like List, but returns the value that a JSON request would have. The items of a JSON array keep their
// types, and those of a Postgres array are strings.
func ListValue(s string) (items []any, ok bool) {
	texts, ok := List(s)
	if ok && strings.HasPrefix(s, "[") {
		d := json.NewDecoder(strings.NewReader(s))
		d.UseNumber()
		err := d.Decode(&items)
		return items, err == nil
	}
	items = make([]any, len(texts))
	for i, text := range texts {
		items[i] = text
	}
	return items, ok
}

func parseJSONArray(s string) (items []string, ok bool) {
	var values []json.RawMessage
	if json.Unmarshal([]byte(s), &values) != nil {
		return nil, false
	}
	for _, value := range values {
		item := string(value)
		switch value[0] {
		case '[', '{':
			return nil, false
		case 'n':
			continue
		case '"':
			_ = json.Unmarshal(value, &item) // it was validated above
		}
		items = append(items, item)
	}
	return items, true
}
