package templates

import (
	"encoding/json"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var action = lazyregexp.New(`(?s)\{\{-?.*?-?\}\}`)

// isJSONText reports whether template s is a JSON document written inside a string. It can miss a document that has
// {{if}} branches, but safetemplate.JSONText still protects the values in those.
func isJSONText(s string) bool {
	s = strings.TrimSpace(s)
	if !strings.HasPrefix(s, "[") && (!strings.HasPrefix(s, "{") || strings.HasPrefix(s, "{{")) || !strings.Contains(s, `"`) {
		return false
	}
	// Replace each printing action with a number, which is valid JSON both inside and outside a string.
	return json.Valid([]byte(action.ReplaceAllString(control.ReplaceAllString(s, ""), "1234")))
}

// control matches actions that print nothing, such as {{if}} and {{end}}.
var control = lazyregexp.New(`(?s)\{\{-?\s*(if|else|end|range|with|/\*).*?-?\}\}`)

// findUnescapedAction finds the first action in s that prints a value without the json function,
// and returns the text before it. ok is false if there is none.
func findUnescapedAction(s string) (before string, ok bool) {
	for _, at := range action.FindAllStringIndex(s, -1) {
		if a := s[at[0]:at[1]]; !control.MatchString(a) && !escapes.MatchString(a) {
			return s[:at[0]], true
		}
	}
	return "", false
}

// escapes matches an action that calls json or pipes its result to json.
var escapes = lazyregexp.New(`\{\{-?\s*json\s|\|\s*json\s*-?\}\}`)
