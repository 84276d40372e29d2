package email

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/asciijson"
)

// maxHeaderValue keeps a header with the longest name within a 998-byte line.
const maxHeaderValue, maxLine = 900, 998

// setHeaders stores a template's rendered headers, except for those that are empty.
func (c *content) setHeaders(field any) error {
	headers, ok := field.(map[string]any)
	if !ok && field != nil {
		return templateError("headers", "must be a mapping of header names to values")
	}
	c.Headers = make(map[string]string, len(headers))
	for name, v := range headers {
		switch v.(type) {
		case nil:
		case []any, map[string]any:
			return templateError("headers."+name, "must be one line of text, not a list or an object")
		default:
			if text := strings.TrimSpace(fmt.Sprint(v)); text != "" {
				c.Headers[name] = text
			}
		}
	}
	return nil
}

func (c *content) checkHeaders() error {
	for name, value := range c.Headers {
		if problem := cmp.Or(channeltable.HeaderProblem(name), describeInvalidHeaderText(value)); problem != "" {
			return templateError("headers."+name, problem)
		}
		if len(value) > maxHeaderValue {
			return templateError("headers."+name, fmt.Sprintf("has %d bytes; at most %d are allowed", len(value), maxHeaderValue))
		}
	}
	return nil
}

// header returns the value of the template's header with the given name in any case, or "".
func (c *content) header(name string) (value string) {
	for other, v := range c.Headers {
		if strings.EqualFold(other, name) {
			value = max(value, v) // every attempt must pick the same one
		}
	}
	return value
}

// writeTemplateHeaders writes headers in name order. The account's id_header and key_header
// take precedence, because receipts and deduplication depend on them.
func (s *Sender) writeTemplateHeaders(w *writer, headers map[string]string, token unsubscribeToken) {
	if len(headers) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		switch value := escapeJSON(token.fillPlaceholders(headers[name])); {
		case strings.EqualFold(name, s.id.name) || strings.EqualFold(name, s.key.name):
		case isASCII(value) && !strings.Contains(value, "=?") && len(value) <= maxHeaderValue:
			// Providers parse JSON and URLs in headers, so these are neither encoded nor folded,
			// unless an unsubscribe token makes the value too long for one line.
			w.WriteString(name + ": " + value + crlf)
		default:
			w.writeHeader(name, encodeHeaderWords(value, name))
		}
	}
}

// writeIDHeader writes the account's id_header. SendGrid, Mailgun and SES read an email's other settings from the same
// header, so the template's value is merged into it if both are JSON objects or SES tags, and the result fits on a line.
func (w *writer) writeIDHeader(name, id, template string) {
	var merged string
	if from, into := decodeObject(id), decodeObject(template); from != nil && into != nil {
		b, _ := json.Marshal(mergeObjects(into, from)) // decoded JSON always encodes
		merged = escapeJSON(string(b))
	} else if template != "" && strings.EqualFold(name, sesTagsHeader) {
		merged = id
		tags, _ := parseSESTags(template)
		for _, tag := range tags {
			if !strings.Contains(","+strings.ReplaceAll(id, " ", ""), ","+tag.Name+"=") {
				merged += ", " + tag.Name + "=" + tag.Value
			}
		}
	}
	if line := name + ": " + merged; merged != "" && len(line) <= maxLine {
		w.WriteString(line + crlf)
		return
	}
	w.writeHeader(name, id)
}

// decodeObject returns nil unless s is a JSON object. Numbers keep their spelling.
func decodeObject(s string) (object map[string]any) {
	if strings.HasPrefix(s, "{") && json.Valid([]byte(s)) {
		d := json.NewDecoder(strings.NewReader(s))
		d.UseNumber()
		_ = d.Decode(&object) // validated above
	}
	return object
}

// mergeObjects copies the fields of from, at any depth, to into and returns it.
func mergeObjects(into, from map[string]any) map[string]any {
	for name, v := range from {
		a, _ := into[name].(map[string]any)
		if b, ok := v.(map[string]any); ok && a != nil {
			v = mergeObjects(a, b)
		}
		into[name] = v
	}
	return into
}

// escapeJSON rewrites a JSON object so that it needs no RFC 2047 encoding, which a provider would not
// parse. Other values are unchanged.
func escapeJSON(value string) string {
	if isASCII(value) && !strings.Contains(value, "=?") || decodeObject(value) == nil {
		return value
	}
	return strings.ReplaceAll(asciijson.Escape(value), "=?", `=\u003f`)
}
