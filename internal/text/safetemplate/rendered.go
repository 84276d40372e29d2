package safetemplate

import (
	"encoding/binary"
	"strings"
	"text/template/parse"
)

// rendered is a template's output, with the positions of the values in it.
type rendered struct {
	text string
	// values is in ascending order, and omits empty values.
	values []printedValue
	// isURL is true if the whole text is one URL, so that white space in a value does not end it.
	isURL bool
}

// printedValue is the output of one action.
type printedValue struct {
	from, to int
	// action is the position of the action in the template.
	action parse.Pos
}

// valueFollows starts a write that announces a value to limitedWriter. It never occurs in valid UTF-8.
const valueFollows = 0xfd

// announceValues inserts valueFollows and the action's position before each printing action. html/template must already
// have escaped the tree.
func (w *walker) announceValues() {
	for _, l := range w.lists {
		var nodes []parse.Node
		for _, n := range l.Nodes {
			if a, ok := n.(*parse.ActionNode); ok && len(a.Pipe.Decl) == 0 {
				text := binary.BigEndian.AppendUint32([]byte{valueFollows}, uint32(a.Pos))
				nodes = append(nodes, &parse.TextNode{NodeType: parse.NodeText, Pos: a.Pos, Text: text})
			}
			nodes = append(nodes, n)
		}
		l.Nodes = nodes
	}
}

// valueRecorder locates the values among the writes of a template that announceValues has changed.
type valueRecorder struct {
	values []printedValue
	// isAnnounced is true if the next write is the output of the action at the position action.
	isAnnounced bool
	action      parse.Pos
}

// record takes a write and the length of the output before it. It returns false if p is not part of the output.
func (r *valueRecorder) record(p []byte, offset int) bool {
	switch {
	case r.isAnnounced:
		r.isAnnounced = false
		if len(p) > 0 {
			r.values = append(r.values, printedValue{offset, offset + len(p), r.action})
		}
	case len(p) > 0 && p[0] == valueFollows:
		r.isAnnounced = true
		r.action = parse.Pos(binary.BigEndian.Uint32(p[1:]))
		return false
	}
	return true
}

// skipTo drops the values that end at or before offset.
func (r *rendered) skipTo(offset int) {
	for len(r.values) > 0 && r.values[0].to <= offset {
		r.values = r.values[1:]
	}
}

// isInValue reports whether the byte at offset belongs to a value. It drops the earlier values.
func (r *rendered) isInValue(offset int) bool {
	r.skipTo(offset)
	return len(r.values) > 0 && r.values[0].from <= offset
}

// rewriteValues returns text[from:to], with the result of rewrite in place of each value.
func (r rendered) rewriteValues(from, to int, rewrite func(string) string) rendered {
	result := rendered{isURL: r.isURL}
	var text strings.Builder
	r.skipTo(from)
	for _, v := range r.values {
		if v.from >= to {
			break
		}
		start := max(v.from, from)
		text.WriteString(r.text[from:start])
		from = min(v.to, to)
		if value := rewrite(r.text[start:from]); value != "" {
			result.values = append(result.values, printedValue{text.Len(), text.Len() + len(value), v.action})
			text.WriteString(value)
		}
	}
	text.WriteString(r.text[from:to])
	result.text = text.String()
	return result
}
