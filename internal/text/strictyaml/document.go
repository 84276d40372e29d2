package strictyaml

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Document is a decoded file. It records the line of each field.
type Document struct {
	file string
	// root is nil when the file has no content.
	root *yaml.Node
	// unread holds the values that failed to decode. It is a pointer to keep Document comparable.
	unread *map[*yaml.Node]bool
	// unknown maps each mapping with unknown fields to the names that were probably intended.
	unknown *map[*yaml.Node][]string
}

// File returns the file name that was passed to Decode.
func (d *Document) File() string { return d.file }

// Empty reports whether the file has no content or is not valid YAML.
func (d *Document) Empty() bool { return d.root == nil }

// Has reports whether the field at path is present, with any value.
func (d *Document) Has(path ...any) bool {
	_, depth := d.findPath(path)
	return depth == len(path)
}

// Unread reports whether the field at path, or one of its parents, failed to decode or has a
// misspelled name. Decode has already reported the error, and the field's value is meaningless.
func (d *Document) Unread(path ...any) bool {
	if d.root == nil {
		return false
	}
	n, unread := d.root, *d.unread
	for _, step := range path {
		if unread[n] {
			break
		}
		_, next := childNode(n, step)
		if next == nil {
			return slices.Contains((*d.unknown)[n], fmt.Sprint(step))
		}
		n = next
	}
	return unread[n]
}

// HasUnknown reports whether there is an unknown field in the mapping at path.
func (d *Document) HasUnknown(path ...any) bool {
	n := d.nodeAt(path)
	return n != nil && len((*d.unknown)[n]) > 0
}

// IsNull reports whether the field at path is present without a value.
func (d *Document) IsNull(path ...any) bool {
	n := d.nodeAt(path)
	return n != nil && isNull(n)
}

func (d *Document) nodeAt(path []any) *yaml.Node {
	n := d.root
	for i := 0; i < len(path) && n != nil; i++ {
		_, n = childNode(n, path[i])
	}
	return n
}

// Line returns the line of the field at path, or of its nearest parent that is present. It returns
// 1 for an empty document.
func (d *Document) Line(path ...any) int {
	line, _ := d.findPath(path)
	return line
}

// Problem returns an error located at Line(path).
func (d *Document) Problem(path []any, format string, args ...any) Problem {
	return Problem{File: d.file, Line: d.Line(path...), Message: fmt.Sprintf(format, args...)}
}

// Warning is like Problem but returns a warning.
func (d *Document) Warning(path []any, format string, args ...any) Problem {
	p := d.Problem(path, format, args...)
	p.Warning = true
	return p
}

// findPath follows path as far as the document has it, and returns the last line and the number of
// steps found.
func (d *Document) findPath(path []any) (line, depth int) {
	if d.root == nil {
		return 1, 0
	}
	n := d.root
	line = n.Line
	for _, step := range path {
		at, next := childNode(n, step)
		if next == nil {
			return line, depth
		}
		n, line = next, at
		depth++
	}
	return line, depth
}

// childNode returns the node under a key or index, and its line. For a key that is the key's line,
// because the value may start further down.
func childNode(n *yaml.Node, step any) (line int, found *yaml.Node) {
	switch step := step.(type) {
	case string:
		if n.Kind != yaml.MappingNode {
			return 0, nil
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == step {
				return n.Content[i].Line, n.Content[i+1]
			}
		}
	case int:
		if n.Kind == yaml.SequenceNode && step >= 0 && step < len(n.Content) {
			return n.Content[step].Line, n.Content[step]
		}
	}
	return 0, nil
}

// Path formats a field path, such as channels[0].template.
func Path(path ...any) string {
	var b strings.Builder
	for _, step := range path {
		switch step := step.(type) {
		case int:
			fmt.Fprintf(&b, "[%d]", step)
		default:
			if b.Len() > 0 {
				b.WriteByte('.')
			}
			fmt.Fprint(&b, step)
		}
	}
	return b.String()
}
