package strictyaml

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Document is a file that was read: it knows the line of each field.
type Document struct {
	file string
	// root is nil when the file has no content.
	root *yaml.Node
	// unread are the values that were reported and not read. A pointer, since a Document
	// can be compared.
	unread *map[*yaml.Node]bool
	// unknown has each mapping with a field that is unknown, and which fields those
	// were probably meant to be.
	unknown *map[*yaml.Node][]string
}

// File is the name under which the document was read.
func (d *Document) File() string { return d.file }

// Empty reports whether nothing could be read: the file has no content, or is
// not YAML.
func (d *Document) Empty() bool { return d.root == nil }

// Has reports whether the field at path was written, with whatever value.
func (d *Document) Has(path ...any) bool {
	_, depth := d.find(path)
	return depth == len(path)
}

// Unread reports whether the field at path, or one that holds it, was written in a
// way that could not be read, its name misspelt included. Decode has said so, and
// what the field has now is nobody's word.
func (d *Document) Unread(path ...any) bool {
	if d.root == nil {
		return false
	}
	n, unread := d.root, *d.unread
	for _, step := range path {
		if unread[n] {
			break
		}
		_, next := child(n, step)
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

// nodeAt returns the value at path, or nil if there is none.
func (d *Document) nodeAt(path []any) *yaml.Node {
	n := d.root
	for i := 0; i < len(path) && n != nil; i++ {
		_, n = child(n, path[i])
	}
	return n
}

// Line is the line of the field at path, or of the nearest parent that was
// written; 1 when there is none.
func (d *Document) Line(path ...any) int {
	line, _ := d.find(path)
	return line
}

// Problem is a problem with the field at path: its line is that of the field,
// or of the nearest parent that was written.
func (d *Document) Problem(path []any, format string, args ...any) Problem {
	return Problem{File: d.file, Line: d.Line(path...), Message: fmt.Sprintf(format, args...)}
}

// Warning is Problem for what is allowed and probably not meant.
func (d *Document) Warning(path []any, format string, args ...any) Problem {
	p := d.Problem(path, format, args...)
	p.Warning = true
	return p
}

// find follows path as far as it was written and returns the line there and
// how many steps were found.
func (d *Document) find(path []any) (line, depth int) {
	if d.root == nil {
		return 1, 0
	}
	n := d.root
	line = n.Line
	for _, step := range path {
		at, next := child(n, step)
		if next == nil {
			return line, depth
		}
		n, line = next, at
		depth++
	}
	return line, depth
}

// child returns the node under a key or index, and the line a reader looks at:
// the key's, because a value may begin further down.
func child(n *yaml.Node, step any) (line int, found *yaml.Node) {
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

// Path writes a path as people do: channels[0].template.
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
