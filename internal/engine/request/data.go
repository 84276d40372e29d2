package request

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Limits on template data. JSON decoders enforce MaxDepth and MaxItems while
// reading, so that a small body cannot allocate much memory.
const (
	// MaxDepth counts the request itself.
	MaxDepth = 32
	MaxItems = 1000
	// MaxName is the longest name of a member, in bytes.
	MaxName = 256
	// maxString is the size limit of a whole request.
	maxString = 256 << 10
	maxEcho   = 256
)

// objectProblem validates an object at the given depth. It returns the relative path
// and description of the first problem in name order, or empty strings.
func objectProblem(object map[string]any, depth int) (at, problem string) {
	if depth > MaxDepth {
		return "", fmt.Sprintf("must not be nested deeper than %d levels", MaxDepth)
	}
	if len(object) > MaxItems {
		return "", fmt.Sprintf("must not have more than %d members", MaxItems)
	}
	first := ""
	for name, v := range object {
		if problem != "" && name > first {
			continue
		}
		below, wrong := valueProblem(v, depth+1)
		switch {
		case len(name) > MaxName || strings.ContainsRune(name, 0):
			below, wrong = "", fmt.Sprintf("field names must be at most %d bytes with no NUL characters", MaxName)
		case !utf8.ValidString(name):
			below, wrong = "", notUTF8
		}
		if wrong != "" {
			first, at, problem = name, "."+strings.ToValidUTF8(name, "\ufffd")+below, wrong
		}
	}
	return at, problem
}

// valueProblem is like objectProblem, for any value. It rejects NUL in strings, which some ledgers cannot store.
func valueProblem(v any, depth int) (at, problem string) {
	switch v := v.(type) {
	case string:
		if len(v) > maxString || strings.ContainsRune(v, 0) {
			return "", fmt.Sprintf("strings must be at most %d bytes with no NUL characters", maxString)
		}
		if !utf8.ValidString(v) {
			return "", notUTF8
		}
	case map[string]any:
		return objectProblem(v, depth)
	case []any:
		if depth > MaxDepth {
			return "", fmt.Sprintf("must not be nested deeper than %d levels", MaxDepth)
		}
		if len(v) > MaxItems {
			return "", fmt.Sprintf("must not have more than %d items", MaxItems)
		}
		for i := range v {
			if below, problem := valueProblem(v[i], depth+1); problem != "" {
				return fmt.Sprintf("[%d]%s", i, below), problem
			}
		}
	}
	return "", ""
}

// Truncate truncates request text for quoting in an error message.
func Truncate(s string) string {
	if len(s) <= maxEcho {
		return s
	}
	s = s[:maxEcho]
	for !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s + "…"
}
