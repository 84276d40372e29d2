package safetemplate

import (
	"bytes"
	"fmt"
	"strings"
	"text/template/parse"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// Some email providers replace a placeholder in braces with their unsubscribe link. A template writes one as a string
// constant, as in href="{{"{{amazonSESUnsubscribeUrl}}"}}".
var (
	providerPlaceholder = lazyregexp.New(`^(?:\{\{\{?[\w:. -]+\}\}\}?|\{%[\w:. -]+%\})$`)
	opensHref           = lazyregexp.New(`(?i)\shref\s*=\s*(["'])$`)
	// knownPlaceholder matches a placeholder of SES or Postmark. The first group is empty unless an action quotes it.
	knownPlaceholder = lazyregexp.New(`(\{\{[-\s]*["\x60])?\{\{\{?\s*(?:amazonSESUnsubscribeUrl|pm:unsubscribe)\s*\}\}\}?`)
)

// keepPlaceholderLinks turns each constant placeholder that is a whole quoted href into template text. Otherwise
// html/template would percent-encode its braces, and the provider would not recognize it.
func keepPlaceholderLinks(nodes []parse.Node) {
	for i := 1; i < len(nodes); i++ {
		constant := printedConstant(nodes[i])
		if !providerPlaceholder.MatchString(constant) {
			continue
		}
		quote := opensHref.FindSubmatch(textAt(nodes, i-1))
		if quote != nil && bytes.HasPrefix(textAt(nodes, i+1), quote[1]) {
			nodes[i] = &parse.TextNode{NodeType: parse.NodeText, Pos: nodes[i].Position(), Text: []byte(constant)}
		}
	}
}

// printedConstant returns the string of an action such as {{"text"}}, and "" for any other node.
func printedConstant(n parse.Node) string {
	action, ok := n.(*parse.ActionNode)
	if !ok || len(action.Pipe.Decl) > 0 || len(action.Pipe.Cmds) != 1 {
		return ""
	}
	args := action.Pipe.Cmds[0].Args
	if s, ok := args[0].(*parse.StringNode); ok && len(args) == 1 {
		return s.Text
	}
	return ""
}

// suggestQuoting replaces a syntax error in text with the correct spelling, if its line has an unquoted placeholder.
func suggestQuoting(e *Error, text string) *Error {
	for _, at := range knownPlaceholder.FindAllStringSubmatchIndex(text, -1) {
		line := 1 + strings.Count(text[:at[0]], "\n")
		if quoted := at[2] >= 0; line == e.Line && !quoted {
			placeholder := text[at[0]:at[1]]
			return &Error{Line: line, Message: fmt.Sprintf("%s is an email provider's placeholder; to send it unchanged, write {{%q}}", placeholder, placeholder)}
		}
	}
	return e
}
