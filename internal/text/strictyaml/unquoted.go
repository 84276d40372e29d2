package strictyaml

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const quoteTemplate = `a value that starts with {{ must be in quotes, such as '{{.code}} is your code'`

// templateStart matches a line up to the {{ that starts a field's value, a list item or the line.
var templateStart = lazyregexp.New(`^[-\s]*(?:[\w.-]+:\s+)?(?:\{[^#'"]*:\s+)?\{\{`)

// nestedQuote does not repeat the value, which could be a secret.
const nestedQuote = `the value contains the quote that encloses it; use the other kind of quotes around it, or write |- and then the value on an indented line, without quotes`

// textAfterQuote matches a line on which text other than a comment or a colon follows a closing quote.
var textAfterQuote = lazyregexp.New(`^[-\s]*(?:[\w.-]+:\s+)?(?:"(?:[^"\\]|\\.)*"\s*[^\s#:].*"|'(?:[^']|'')*'\s*[^\s#:'].*')`)

// findInvalidLine returns the line that matches typo, if that line caused the syntax error at or after line from.
// Otherwise, it returns 0. The parser often reports only the first line of the enclosing mapping.
func findInvalidLine(lines []string, from int, typo *lazyregexp.Regexp) int {
	const maxCandidates = 100 // each one parses the file again
	candidates := 0
	for i := max(from-1, 0); i < len(lines) && candidates < maxCandidates; i++ {
		if !typo.MatchString(lines[i]) {
			continue
		}
		candidates++
		if isValidYAML(lines[:i+1]) {
			continue // the line is in a block of text, for example
		}
		if isValidYAML(lines[:i]) {
			return i + 1
		}
	}
	return 0
}

// quoteColon does not repeat the value, which could be a secret.
const quoteColon = `a value that contains ": " or ends with ":" must be in quotes, such as 'Reminder: your visit'`

// hasUnquotedColon reports whether a second colon makes a line invalid, as in "title: Reminder: your visit".
func hasUnquotedColon(line string) bool {
	return len(separator.FindAllString(line, 2)) > 1 && !isValidYAML([]string{line})
}

func isValidYAML(lines []string) bool {
	return yaml.Unmarshal([]byte(strings.Join(lines, "\n")), new(yaml.Node)) == nil
}

// isUnquotedTemplate reports whether n was written like {{.code}}, which YAML reads as a mapping whose key is a mapping.
func isUnquotedTemplate(n *yaml.Node) bool {
	isFlowMapping := n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0
	return isFlowMapping && len(n.Content) == 2 && n.Content[0].Kind == yaml.MappingNode
}
