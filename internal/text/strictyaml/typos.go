package strictyaml

import (
	"fmt"
	"reflect"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/fieldname"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/nearest"
)

// Invisible characters, and characters that resemble a space or a colon, change how a line is parsed. The parser then
// reports a misleading error, often on another line. This file finds the character that caused it.

var (
	lineEnd = lazyregexp.New(`\r\n|[\n\r\x{85}\x{2028}\x{2029}]`)
	// lineStart captures the indentation, the first word, the gap before the colon, the colon, and
	// the next character.
	lineStart = lazyregexp.New(`^([-\s` + invisibleClass + `]*)([\pL_][\pL\pN_.-]*)?([\s` + invisibleClass + `]*)([:\x{FF1A}]?)(.?)`)
	// separator is a colon that ends a key.
	separator = lazyregexp.New(`:(\s|$)`)
)

// invisibleClass is the body of a regexp character class of spaces and invisible characters.
const invisibleClass = `\p{Z}\x{200B}-\x{200F}\x{202A}-\x{202E}\x{2060}\x{FEFF}`

var invisibleChar = lazyregexp.New(`[` + invisibleClass + `]`)

// describeInvisible names the first invisible character in s other than an ASCII space. It returns
// "" if there is none.
func describeInvisible(s string) string {
	for _, c := range invisibleChar.FindAllString(s, -1) {
		switch r := []rune(c)[0]; r {
		case ' ':
		case '\u00a0', '\u202f':
			return fmt.Sprintf("a no-break space (%U)", r)
		case '\ufeff':
			return fmt.Sprintf("a byte-order mark (%U)", r)
		default:
			return fmt.Sprintf("an invisible character (%U)", r)
		}
	}
	return ""
}

func firstAndLastChars(s string) string {
	r := []rune(s)
	if len(r) == 0 {
		return ""
	}
	return string([]rune{r[0], r[len(r)-1]})
}

// diagnoseLine returns the first word of a line, and a description of any typo in its indentation
// or colon.
func diagnoseLine(line string) (word, why string) {
	if strings.HasPrefix(strings.TrimSpace(line), "```") {
		return "", "``` is a Markdown code fence; remove this line"
	}
	m := lineStart.FindStringSubmatch(line)
	if m == nil {
		return "", ""
	}
	before, word, gap, colon, next := m[1], m[2], m[3], m[4], m[5]
	switch {
	case strings.Contains(before, "\t"):
		return word, "a tab is used for indentation; YAML requires spaces"
	case describeInvisible(before) != "":
		return word, describeInvisible(before) + " is used for indentation; replace it with a space"
	case word == "" || colon == "":
		return word, ""
	case describeInvisible(gap) != "":
		return word, describeInvisible(gap) + " precedes the colon; remove it"
	case colon != ":": // the parser reports the next field's line
		return word, "found a full-width colon (U+FF1A); replace it with an ASCII colon and a space"
	case describeInvisible(next) != "":
		return word, describeInvisible(next) + " follows the colon; replace it with a space"
	case strings.ContainsFunc(next, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(`"'{[`, r) }):
		return word, fmt.Sprintf("missing space after the colon; write %s: VALUE", word)
	}
	return word, ""
}

// diagnoseSyntaxError finds the typo behind a parser error at the given line. why is empty if
// there is none.
func diagnoseSyntaxError(src []byte, at int, message string) (line int, why string) {
	lines := lineEnd.Split(string(src), -1)
	switch {
	case strings.HasPrefix(message, "control characters"):
		for i, text := range lines {
			if c := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }); c >= 0 {
				return i + 1, fmt.Sprintf("unexpected control character (%U); remove it", []rune(text[c:])[0])
			}
		}
	case strings.Contains(message, "tab character"):
		// The parser reports the first line of the block. Block text may contain a tab after its
		// indentation, so prefer a tab at the start of a line.
		for _, begins := range []string{"\t", ""} {
			for i := at; i <= len(lines); i++ {
				if _, why := diagnoseLine(lines[i-1]); strings.HasPrefix(why, "a tab") && strings.HasPrefix(lines[i-1], begins) {
					return i, why
				}
			}
		}
	}
	if line := findInvalidLine(lines, at, templateStart); line > 0 {
		return line, quoteTemplate
	}
	if line := findInvalidLine(lines, at, textAfterQuote); line > 0 {
		return line, nestedQuote
	}
	if at > len(lines) {
		return at, ""
	}
	if _, why := diagnoseLine(lines[at-1]); why != "" {
		return at, why
	}
	if !strings.HasPrefix(message, "mapping values") {
		return at, ""
	}
	if hasUnquotedColon(lines[at-1]) {
		return at, quoteColon
	}
	// The reported line has no typo, so check the previous non-blank line, which the parser may have read as the
	// start of a multi-line string.
	for i := at - 1; i >= 1; i-- {
		if strings.TrimSpace(lines[i-1]) != "" {
			_, why := diagnoseLine(lines[i-1])
			return i, why
		}
	}
	return at, ""
}

// diagnoseScalar describes the typo that turned a mapping or list into the scalar n. It returns ""
// if there is none.
func diagnoseScalar(n *yaml.Node, v reflect.Value) string {
	if n.Kind != yaml.ScalarNode || n.Style != 0 {
		return ""
	}
	word, why := diagnoseLine(n.Value)
	switch v.Kind() {
	case reflect.Struct:
		// If the word is not a field, the text may be a real value, such as localhost:8080.
		if byName, _ := structFields(v); !byName[word].IsValid() {
			return ""
		}
	case reflect.Map, reflect.Slice:
		if describeInvisible(n.Value) == "" {
			return ""
		}
	default:
		return ""
	}
	return why
}

// minPartialName is the shortest part of a name that counts as a match, such as "key" for
// vapid_private_key.
const minPartialName = 3

// intendedField returns the field that resembles an unknown name, or "" if none does.
func intendedField(unknown string, fields []string) string {
	if near := nearest.Name(unknown, fields); near != "" {
		return near
	}
	typed := fieldname.Fold(unknown)
	for _, field := range fields {
		name := fieldname.Fold(field)
		if len(typed) >= minPartialName && (strings.Contains(name, typed) || strings.Contains(typed, name)) {
			return field
		}
	}
	return ""
}
