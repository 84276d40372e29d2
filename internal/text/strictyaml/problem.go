// Package strictyaml decodes handwritten YAML files. It reports all problems at once, such as
// unknown fields, duplicate fields and wrong types, each with its line and the allowed values.
//
// It rejects anchors, aliases, merge keys and tags, so that every value appears where it applies.
package strictyaml

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Problem is an error or warning at a line of a file.
type Problem struct {
	File    string
	Line    int
	Message string
	// Warning is true for something that is valid but probably unintended.
	Warning bool
}

// String returns "file:line: message", which editors and terminals turn into a link. A warning's
// message is prefixed with "warning: ".
func (p Problem) String() string {
	if p.Warning {
		return fmt.Sprintf("%s:%d: warning: %s", p.File, p.Line, p.Message)
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message)
}

// Sort orders problems by file, line and message, and removes duplicates.
func Sort(problems []Problem) []Problem {
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Message, b.Message))
	})
	return slices.Compact(problems)
}

// Place returns "file:line".
func (p Problem) Place() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Place returns the end of a file's path, keeping at most names elements. API errors use it to avoid revealing the
// server's directory layout.
func Place(file string, names int) string {
	all := strings.Split(file, "/")
	return strings.Join(all[max(len(all)-names, 0):], "/")
}
