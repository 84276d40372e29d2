package sms

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// fieldPath selects values in a response or callback, as in "messages.*.status". A step is a field
// name, a list index, or * for every item of a list.
type fieldPath string

// parseJSON decodes a body, or returns nil if it is not JSON. Numbers keep their spelling, because
// they may be IDs of more than 53 bits.
func parseJSON(body []byte) any {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	var v any
	if !json.Valid(body) || dec.Decode(&v) != nil {
		return nil
	}
	return v
}

// values returns the distinct values at p as text, in order of appearance. There is at least one:
// a missing value is "", so that a list item that lacks the field is not overlooked.
func (p fieldPath) values(doc any) []string {
	if p == "" {
		return []string{""}
	}
	var distinct []string
	for _, v := range collect(doc, string(p)) {
		if !slices.Contains(distinct, v) {
			distinct = append(distinct, v)
		}
	}
	return distinct
}

// single returns the value at p, or "" if there is none or there are several.
func (p fieldPath) single(doc any) string {
	if all := p.values(doc); len(all) == 1 {
		return all[0]
	}
	return ""
}

// present returns the distinct non-empty values at p.
func (p fieldPath) present(doc any) []string {
	return slices.DeleteFunc(p.values(doc), func(v string) bool { return v == "" })
}

func collect(v any, path string) []string {
	if path == "" {
		return []string{scalarText(v)}
	}
	step, rest, _ := strings.Cut(path, ".")
	switch v := v.(type) {
	case map[string]any:
		if whole, ok := v[path]; ok { // a name can contain dots
			return collect(whole, "")
		}
		return collect(v[step], rest)
	case []any:
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(v) {
			return collect(v[i], rest)
		}
		if step == "*" && len(v) > 0 {
			var all []string
			for _, item := range v[:min(len(v), maxItems)] {
				all = append(all, collect(item, rest)...)
			}
			return all
		}
	}
	return []string{""}
}

// maxItems limits the work for one list. Callbacks are parsed before they are authenticated, and
// an SMS has far fewer parts.
const maxItems = 100

func scalarText(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return strconv.FormatBool(v)
	default:
		return ""
	}
}
