package providertext

import (
	"bytes"
	"cmp"
	"encoding/json"
	"html"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// xmlMessage matches an element in which XML APIs explain an error.
var xmlMessage = lazyregexp.New(`(?i)<(?:error_?)?(?:message|description)>([^<]+)</`)

// findMessage returns the explanation in an error response in JSON, XML or plain text, or "". An HTML page has none.
func findMessage(body []byte) string {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if len(body) == 0 {
		return ""
	}
	switch body[0] {
	case '{', '[', '"':
		return cmp.Or(findJSONMessage(body, maxDepth), findInfobipMessage(body))
	case '<':
		if m := xmlMessage.FindSubmatch(body); m != nil {
			return html.UnescapeString(string(m[1]))
		}
		return ""
	}
	return string(body)
}

// findInfobipMessage reads Infobip's format. It needs the whole path, because elsewhere a field "text" is the SMS itself.
func findInfobipMessage(body []byte) string {
	var response struct {
		RequestError struct {
			ServiceException struct{ Text string }
		}
	}
	if json.Unmarshal(body, &response) != nil {
		return ""
	}
	return response.RequestError.ServiceException.Text
}

// messageFields lists the JSON fields that hold an explanation, or an object or list with one, in order of preference.
var messageFields = [...]string{"error_description", "message", "Message", "error_message", "detail", "description",
	"error-text", "error", "errors", "messages", "title"}

// maxDepth is the number of nested JSON values in {"errors": [{"error": {"message": "text"}}]}.
const maxDepth = 5

func findJSONMessage(value json.RawMessage, depth int) string {
	var text string
	if depth == 0 || len(value) == 0 || json.Unmarshal(value, &text) == nil {
		return text
	}
	var candidates []json.RawMessage
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) == nil {
		for _, name := range messageFields {
			candidates = append(candidates, object[name])
		}
	} else if json.Unmarshal(value, &candidates) != nil {
		return ""
	}
	for _, candidate := range candidates {
		if message := findJSONMessage(candidate, depth-1); message != "" {
			return message
		}
	}
	return ""
}
