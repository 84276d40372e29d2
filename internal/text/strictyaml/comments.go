package strictyaml

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// textLikeComment matches a comment with no space after its #, or with a template action.
var textLikeComment = lazyregexp.New(`^#[^\s#]|\{\{`)

// CommentedText reports the unquoted values at or below path whose text YAML cuts off at a #. A comment that starts with
// #{{ after a string is certainly lost text, and an error. Other comments that resemble text are doubtful, and warnings.
func (d *Document) CommentedText(path ...any) (certain, doubtful []Problem) {
	var visit func(n *yaml.Node, path []any, keyComment string)
	visit = func(n *yaml.Node, path []any, keyComment string) {
		path = slices.Clip(path)
		for i, child := range n.Content {
			if n.Kind == yaml.SequenceNode {
				visit(child, append(path, i), "")
			} else if i%2 == 1 {
				key := n.Content[i-1]
				visit(child, append(path, key.Value), key.LineComment)
			}
		}
		comment := n.LineComment
		if n.Value == "" && comment == "" {
			comment = keyComment
		}
		if n.Kind != yaml.ScalarNode || n.Style != 0 || !textLikeComment.MatchString(comment) {
			return
		}
		problem := d.Problem(path, "%s: YAML reads the text from # on as a comment, so it is not sent; to send it, quote the value: %q",
			Path(path...), strings.TrimSpace(n.Value+" "+comment))
		isText := n.Value == "" || n.ShortTag() == "!!str"
		if isText && strings.HasPrefix(comment, "#{{") {
			certain = append(certain, problem)
			return
		}
		problem.Warning = true
		doubtful = append(doubtful, problem)
	}
	if n := d.nodeAt(path); n != nil {
		visit(n, path, "")
	}
	return certain, doubtful
}
