package safetemplate

import (
	"strings"
	"text/template/parse"
)

// FixedText returns the text that the template prints whatever its data, with a line break in place of each action. It
// omits the text of conditions and loops, which reveals something about the data.
func (t *Template) FixedText() string {
	parsed, err := parseTree(t.text)
	if err != nil {
		return "" // Parse has accepted the text
	}
	var fixed strings.Builder
	for _, n := range parsed.Root.Nodes {
		if text, ok := n.(*parse.TextNode); ok {
			fixed.Write(text.Text)
			fixed.WriteByte('\n')
		}
	}
	return fixed.String()
}
