package safetemplate

import (
	"encoding/json"
	"slices"
	"strings"
	"text/template/parse"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// A JSONText template prints each value between two markers. After rendering, checkJSON
// can therefore distinguish values from the author's text, whichever branches and loops ran.
// The markers never occur in valid UTF-8.
const valueStart, valueEnd = "\xfe", "\xff"

// The functions that markValues inserts.
const (
	valueFunc         = "_value"
	markedJoinFunc    = "_join"
	markedPrintfFunc  = "_printf"
	checkedPrintfFunc = "_jsonPrintf" // see checkFormats
)

func markValue(s string) string {
	if !utf8.ValidString(s) {
		s = "\x80" // still invalid, but not a marker
	}
	return valueStart + s + valueEnd
}

// markValues makes each action mark its output if the template may produce JSON. It returns false otherwise.
func (w *walker) markValues() bool {
	var opens, quotes bool
	scan := func(text string) {
		opens, quotes = opens || opensJSON.MatchString(text), quotes || strings.Contains(text, `"`)
	}
	for _, t := range w.texts {
		scan(string(t.Text))
	}
	for _, p := range w.prints {
		function, text := p.constantCall()
		scan(text)
		quotes = quotes || function != nil && function.Ident == "json"
	}
	if !opens || !quotes {
		return false
	}
	w.markAllValues()
	return true
}

// markAllValues makes each action mark its output.
func (w *walker) markAllValues() {
	for _, p := range w.prints {
		// A constant format or separator is the author's text. Only the arguments are values.
		if function, text := p.constantCall(); text != "" {
			function.Ident = map[string]string{"join": markedJoinFunc, "printf": markedPrintfFunc}[function.Ident]
		} else {
			p.Pipe.Cmds = append(p.Pipe.Cmds, newCommand(valueFunc, p.source, p.Pos))
		}
	}
}

// addJSONChecksToPrintf replaces each printf whose format builds JSON with checkedPrintf, unless markValues has replaced
// it. The check cannot wait for the final output, because later functions in the pipeline would destroy the
// markers.
func (w *walker) addJSONChecksToPrintf() {
	for _, c := range w.commands {
		function, _ := c.Args[0].(*parse.IdentifierNode)
		if function == nil || function.Ident != "printf" || len(c.Args) < 2 {
			continue
		}
		if format, ok := c.Args[1].(*parse.StringNode); ok && (opensJSON.MatchString(format.Text) || opensMember.MatchString(format.Text)) {
			function.Ident = checkedPrintfFunc
		}
	}
}

func checkedPrintf(format string, args ...any) (string, error) {
	marked, err := sprintf(markValue, format, args)
	if err != nil {
		return "", err
	}
	prefix := ""
	if opensMember.MatchString(format) {
		prefix = `{"":0`
	}
	s, err := checkJSON(prefix + marked)
	return strings.TrimPrefix(s, prefix), err
}

// constantCall returns the function whose result the action prints, if any. For printf and
// join, text is the format or separator if that is a constant.
func (p printAction) constantCall() (function *parse.IdentifierNode, text string) {
	args := p.Pipe.Cmds[len(p.Pipe.Cmds)-2].Args // skip the check that the walker appended
	function, _ = args[0].(*parse.IdentifierNode)
	if function != nil && len(args) > 1 && slices.Contains([]string{"join", "printf"}, function.Ident) {
		if constant, ok := args[1].(*parse.StringNode); ok {
			text = constant.Text
		}
	}
	return function, text
}

var (
	opensJSON   = lazyregexp.New(`^\s*[{\[]`)
	opensMember = lazyregexp.New(`^[\s,]*"[^"]*"\s*:\s*"`)
	opensObject = lazyregexp.New(`^[\s\[]*\{\s*"`)
)

// checkJSON removes the markers from rendered text. If the text is JSON, it returns an
// error for a value that ends its string, or that adds fields or items.
func checkJSON(marked string) (string, error) {
	// frame is the output with a harmless placeholder for each unsafe value.
	var output, frame strings.Builder
	var scanner jsonScanner
	var unsafeInString, unsafeOutside bool
	for marked != "" {
		text, rest, found := strings.Cut(marked, valueStart)
		value, rest, _ := strings.Cut(rest, valueEnd)
		marked = rest
		output.WriteString(text + value)
		if scanner.scan(text); found && !scanner.accept(value) {
			unsafeInString, unsafeOutside, value = unsafeInString || scanner.inString, unsafeOutside || !scanner.inString, "1"
		}
		frame.WriteString(text + value)
	}
	s := output.String()
	if !unsafeInString && !unsafeOutside || !opensJSON.MatchString(frame.String()) {
		return s, nil
	}
	// If frame is not valid JSON, a value outside a string is meant to supply JSON syntax and is allowed.
	if json.Valid([]byte(frame.String())) || unsafeInString && (opensObject.MatchString(s) || json.Valid([]byte(s))) {
		return "", &Error{Line: 1, Message: `an unescaped value corrupted the JSON in this string; print each value with json and without quotes, as in {"name": {{json .name}}}`}
	}
	return s, nil
}

// jsonScanner scans a template's literal text to track whether the next value is inside a JSON string.
type jsonScanner struct {
	inString, escaped bool
	// nested is true in a string that has an escaped quote and a bracket, and so may
	// contain another JSON document.
	hasBracket, nested bool
}

func (s *jsonScanner) scan(text string) {
	for _, c := range []byte(text) {
		switch {
		case s.escaped:
			s.escaped, s.nested = false, s.nested || s.hasBracket && c == '"'
		case c == '"':
			*s = jsonScanner{inString: !s.inString}
		case c == '\\':
			s.escaped = s.inString
		case c == '{' || c == '[':
			s.hasBracket = s.inString
		}
	}
}

// accept reports whether printing value at the current position keeps the structure intact.
// Within a string, it allows a value that the caller has already escaped.
func (s *jsonScanner) accept(value string) bool {
	if !s.inString {
		return !strings.ContainsAny(value, `"\,:[]{}`) || json.Valid([]byte(value))
	}
	if s.escaped && value != "" {
		s.escaped, value = false, `\`+value
	}
	return json.Valid([]byte(`"`+value+`"`)) && !(s.nested && strings.Contains(value, `\`))
}
