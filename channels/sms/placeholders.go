package sms

import (
	"encoding/json"
	"net/url"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const varPrefix = "vars."

var placeholder = lazyregexp.New(`\{([^{}"]*)\}`)

// bindings maps the names of placeholders to their values.
type bindings map[string]string

// fill replaces the placeholders in s in one pass, so values are never expanded again. ok is false
// if one of them has no value.
func (b bindings) fill(s string) (filled string, ok bool) {
	ok = true
	filled = placeholder.ReplaceAllStringFunc(s, func(p string) string {
		v := b[p[1:len(p)-1]]
		ok = ok && v != ""
		return v
	})
	return filled, ok
}

// fillURL is like fill, but escapes each value for use in a path or query.
func (b bindings) fillURL(s string) string {
	return placeholder.ReplaceAllStringFunc(s, func(p string) string {
		return strings.ReplaceAll(url.QueryEscape(b[p[1:len(p)-1]]), "+", "%20")
	})
}

// fillBody returns a copy of a body with its placeholders replaced. It omits a string whose
// placeholder has no value, and a list or object that loses all its items that way.
func (b bindings) fillBody(v any) (filled any, ok bool) {
	switch v := v.(type) {
	case string:
		if v == "{ttl}" {
			return json.Number(b["ttl"]), b["ttl"] != ""
		}
		return b.fill(v)
	case []any:
		items := []any{}
		for _, item := range v {
			if item, ok := b.fillBody(item); ok {
				items = append(items, item)
			}
		}
		return items, len(items) > 0 || len(v) == 0
	case map[string]any:
		fields := b.fillFields(v)
		return fields, len(fields) > 0 || len(v) == 0
	default:
		return v, true
	}
}

func (b bindings) fillFields(fields map[string]any) map[string]any {
	filled := make(map[string]any, len(fields))
	for name, v := range fields {
		if v, ok := b.fillBody(v); ok {
			filled[name] = v
		}
	}
	return filled
}

var originPrefix = lazyregexp.New(`^[^/?]*(//[^/?]*)?`)

// splitOrigin splits a URL before its path. Unlike url.Parse, it leaves placeholders intact.
func splitOrigin(u string) (origin, rest string) {
	origin = originPrefix.FindString(u)
	return origin, u[len(origin):]
}
