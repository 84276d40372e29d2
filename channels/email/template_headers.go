package email

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
)

// maxHeaderValue keeps a header with the longest name within a 998-byte line.
const maxHeaderValue = 900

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

// writeTemplateHeaders writes headers in name order. The account's id_header and key_header
// take precedence, because receipts and deduplication depend on them.
func (s *Sender) writeTemplateHeaders(w *writer, headers map[string]string, token unsubscribeToken) {
	if len(headers) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		switch value := token.fillPlaceholders(headers[name]); {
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
