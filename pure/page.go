package pure

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"text/template/parse"
)

// refusedValue is what html/template writes in place of a value that is not safe
// where it stands.
const refusedValue = "ZgotmplZ"

// printing is an action that prints, and how it is written.
type printing struct {
	*parse.ActionNode
	source string
}

// keep has each print fail of which html/template keeps the value back: a link
// that leads nowhere is found by nobody but the people who get it.
func keep(prints []printing) {
	for _, n := range prints {
		n.Pipe.Cmds = append(n.Pipe.Cmds, command(keptFunc, n.source, n.Pos))
	}
}

func kept(source, s string) (string, error) {
	if strings.Contains(s, refusedValue) {
		return "", fmt.Errorf(`%s is unsafe in this HTML context: a variable can only supply the URL schemes http, https and mailto, `+
			`and only keywords and numbers in CSS; put anything else in the template, as in href="tel:{{.number}}"`, source)
	}
	return s, nil
}

// TrustedHTML is a data value that HTML templates print without escaping, unless it is
// inside a tag, script or style. A function that changes it returns an ordinary string.
type TrustedHTML string

// tagStart matches text that a following value could turn into a tag or comment.
var tagStart = regexp.MustCompile(`<([/!?-]*)$`)

// saveText records the template's text before html/template strips the comments.
func (w *walker) saveText() map[*parse.TextNode][]byte {
	saved := map[*parse.TextNode][]byte{}
	for _, l := range w.lists {
		for _, n := range l.Nodes {
			if t, ok := n.(*parse.TextNode); ok {
				saved[t] = t.Text
			}
		}
	}
	return saved
}

// restoreText restores saved text, except for a final "<" that html/template escaped.
func restoreText(saved map[*parse.TextNode][]byte) {
	for n, text := range saved {
		if !tagStart.Match(n.Text) && !bytes.HasSuffix(text, []byte("<!--")) {
			text = tagStart.ReplaceAll(text, []byte("&lt;$1"))
		}
		n.Text = text
	}
}
