package templates

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var (
	// windowsPath matches a path that starts with a drive or a share, such as C:\new or \\nas\news.
	windowsPath = lazyregexp.New(`(?:\b[A-Za-z]:|\\\\[\w.-]+)\\\S*`)
	// contentFile matches the name or path of a file that could hold a message's body. It excludes URLs.
	contentFile = lazyregexp.New(`^(?:\.{0,2}/)*(?:[\w-]+/)*[\pL\pN_.-]+\.(?i:html?|txt|md|mjml|json|tmpl|tpl|gohtml)$`)
)

// lintEscapedNewline returns a warning, or "", for a line of l's literal text. It checks only an SMS and a push's visible
// text, because a backslash is often intended in an email, a webhook or JSON.
func (t *Template) lintEscapedNewline(rule channeltable.TemplateField, l *leaf, line string) string {
	isVisible := rule.Holds == channeltable.HoldsText || rule.Holds == channeltable.HoldsTitle
	if t.Kind == emailKind || !isVisible {
		return ""
	}
	if !strings.Contains(windowsPath.ReplaceAllString(line, ""), `\n`) || isJSONText(l.text) {
		return ""
	}
	if rule.Holds.OneLine() {
		return `\n is sent as written; remove it, because the field must be a single line`
	}
	return `\n is sent as written; for a line break, put the YAML value in double quotes, or start a new line in a | block`
}

// lintFileName describes the problem if a field is a message's body that consists only of a file name, or returns "".
func lintFileName(rule channeltable.TemplateField, n node) string {
	l, isText := n.(*leaf)
	if !isText || !slices.Contains([]string{"html", "text", "body"}, rule.Name) {
		return ""
	}
	written := strings.TrimSpace(l.written)
	if !contentFile.MatchString(written) {
		return ""
	}
	return fmt.Sprintf("%q is sent as written; %s%s", written, adviseOnFile(rule, path.Base(written)), quoteAdvice(written))
}

// adviseOnFile explains how to send a file's content in a field.
func adviseOnFile(rule channeltable.TemplateField, name string) string {
	const move = "to send that file, keep it in the template's folder and write "
	switch {
	case !includeName.MatchString(name):
		return "replace it with the message's content"
	case rule.Holds == channeltable.HoldsPage:
		return fmt.Sprintf(move+"html_file: %s instead", name)
	}
	return fmt.Sprintf(move+"'{{include %q}}' instead", name)
}
