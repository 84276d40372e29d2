package safetemplate

import (
	"bytes"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"text/template/parse"
	"unsafe"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// unsafePlaceholder is html/template's replacement for a value that is unsafe in its context.
const unsafePlaceholder = "ZgotmplZ"

// printAction is an action that produces output, with its original text.
type printAction struct {
	*parse.ActionNode
	source string
	// raw is true if the action ends with rawFunc.
	raw bool
}

// keepRawQueries makes html/template encode a rawFunc value in a query as it does in a path, where & and = are kept.
// It edits the escaped tree, because a value of type template.URL would also bypass the check of a link's scheme.
func keepRawQueries(prints []printAction) {
	for _, n := range prints {
		for _, c := range n.Pipe.Cmds {
			if f, ok := c.Args[0].(*parse.IdentifierNode); ok && n.raw && f.Ident == "_html_template_urlescaper" {
				f.Ident = "_html_template_urlnormalizer"
			}
		}
	}
}

// failOnUnsafeValues makes rendering fail if html/template replaces a value with unsafePlaceholder. Otherwise only
// the recipient would notice the broken link.
func failOnUnsafeValues(prints []printAction) {
	for _, n := range prints {
		n.Pipe.Cmds = append(n.Pipe.Cmds, newCommand(safeFunc, n.source, n.Pos))
	}
}

func checkSafeValue(source, s string) (string, error) {
	if strings.Contains(s, unsafePlaceholder) {
		return "", fmt.Errorf(`%s is unsafe in this HTML context: a variable can only supply the URL schemes http, https and mailto, `+
			`and only keywords and numbers in CSS; put anything else in the template, as in href="tel:{{.number}}"`, source)
	}
	return s, nil
}

// TrustedHTML is a data value that HTML templates print without escaping, unless it is
// inside a tag, script or style. A function that changes it returns an ordinary string.
type TrustedHTML string

var lineBreak = lazyregexp.New(`\r\n|[\r\n\x{2028}\x{2029}]`)

// lineBreaks implements the template function linebreaks.
func lineBreaks(v any) (TrustedHTML, error) {
	s, err := stringFunc(func(s string) string { return lineBreak.ReplaceAllString(template.HTMLEscapeString(s), "<br>") })(v)
	return TrustedHTML(s), err
}

// findTagStart returns the position of a "<" that a value after text could turn into a tag or comment, or -1.
func findTagStart(text []byte) int {
	if rest := bytes.TrimRight(text, "/!?-"); bytes.HasSuffix(rest, []byte("<")) {
		return len(rest) - 1
	}
	return -1
}

// savedText is the text of a node as it was written.
type savedText struct {
	node *parse.TextNode
	text []byte
}

// saveText records the template's text before html/template strips the comments.
func (w *walker) saveText() (saved []savedText) {
	for _, l := range w.lists {
		for _, n := range l.Nodes {
			if t, ok := n.(*parse.TextNode); ok {
				saved = append(saved, savedText{t, t.Text})
			}
		}
	}
	return saved
}

// restoreText undoes html/template's changes to the saved text, but keeps a trailing "<" escaped.
func restoreText(saved []savedText) {
	for _, s := range saved {
		n, text := s.node, s.text
		if i := findTagStart(text); i >= 0 && findTagStart(n.Text) < 0 && !bytes.HasSuffix(text, []byte("<!--")) {
			text = slices.Concat(text[:i], []byte("&lt;"), text[i+1:])
		}
		n.Text = text
	}
}

// shareSource makes each text node that equals its source point into the source, which halves the memory for a page's
// text. It also joins such nodes if they are adjacent. Nothing may modify the nodes' bytes afterwards.
func (w *walker) shareSource() {
	source := unsafe.Slice(unsafe.StringData(w.text), len(w.text))
	for _, l := range w.lists {
		var nodes []parse.Node
		var last *parse.TextNode // the previous node, if it points into source
		for _, n := range l.Nodes {
			t, isText := n.(*parse.TextNode)
			switch {
			case !isText || !bytes.HasPrefix(source[t.Pos:], t.Text):
				last = nil
				nodes = append(nodes, n)
			case last != nil && int(last.Pos)+len(last.Text) == int(t.Pos):
				last.Text = source[last.Pos:][:len(last.Text)+len(t.Text)]
			default:
				last = t
				last.Text = source[t.Pos:][:len(t.Text)]
				nodes = append(nodes, n)
			}
		}
		l.Nodes = nodes
	}
}
