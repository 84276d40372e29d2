package strictyaml

import "go.yaml.in/yaml/v3"

// Text is a string with its position in the file, for values such as templates that report errors
// by line.
type Text struct {
	Value string
	// Line is the line of the file on which the text starts.
	Line    int
	literal bool
}

// LineAt converts line n of the text, counted from 1, to a line of the file. Only a literal block
// ("|") preserves lines. For other styles, it returns Line.
func (t Text) LineAt(n int) int {
	if t.literal {
		return t.Line + n - 1
	}
	return t.Line
}

func newText(n *yaml.Node) Text {
	t := Text{Value: n.Value, Line: n.Line}
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		// The node starts at the block indicator, and the text on the next line.
		t.Line++
		t.literal = n.Style&yaml.LiteralStyle != 0
	}
	return t
}

// Tree is any JSON-like value. Root is nil, a bool, an int64, a float64, a Text, or a []any or
// map[string]any of these.
type Tree struct{ Root any }
