// Package safetemplate implements Go templates whose output depends only on their data. They cannot read
// the clock, files or random numbers, and they always terminate.
//
// A template can call only the listed Functions. The actions define, template and block are
// rejected, and loops and output size are limited. A missing value can be tested with if, with or
// default, but printing it is an error. So is a value that moves a link to another domain or out of its path.
package safetemplate

import (
	"errors"
	"fmt"
	htmltemplate "html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	texttemplate "text/template"
	"text/template/parse"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/nearest"
)

const (
	// MaxOutput is the largest output of a template, in bytes.
	MaxOutput = 1 << 20
	// maxSteps limits the writes and loop iterations within one Budget.
	maxSteps = 100_000
)

// Form selects how a template escapes values.
type Form uint8

const (
	// Text escapes only the values within URLs.
	Text Form = iota
	// HTML escapes each value for its context in the page.
	HTML
	// JSON encodes the result of a template that consists of one action. The result can be null only if the
	// action ends in "default nil". A json.Number keeps the digits that a float64 would lose.
	JSON
	// URL treats the whole output as a URL, and encodes every value except a leading one. Text and
	// HTML recognize a URL by its prefix, such as https://.
	URL
	// VerbatimHTML is like HTML, but keeps the markup as written, including comments.
	VerbatimHTML
	// JSONText is like Text, but if the output is a JSON document, rendering fails when a
	// value would change its structure.
	JSONText
	// AddressList is like Text, but RenderAddresses can split the output into email addresses.
	AddressList
)

// Use is a reference to a template variable.
type Use struct {
	Name string
	// Line is the line in the template, counted from 1.
	Line int
}

// Error is a parsing or rendering error.
type Error struct {
	// Line is the line in the template, counted from 1.
	Line    int
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Template is a parsed template. It is safe for concurrent use.
type Template struct {
	// text is the source, which Inspect parses again.
	text    string
	execute func(io.Writer, any) error
	// plain is set if the template only concatenates text and variables. See renderPlain.
	plain  []piece
	uses   []Use
	names  []string
	single bool
	lines  []int
	// formats is true if the template calls a formatting function.
	formats bool
	// isURL is true if the whole output is one URL.
	isURL bool
	// unmark is set if execute marks the values that it prints. It removes the markers.
	unmark func(string) (string, error)
	// lastSize is the size of the previous output, or at first of the source. It predicts the size of the next output.
	lastSize atomic.Int32
}

// name is the template's name in text/template's errors, from which it is removed.
const name = "t"

// Parse parses a template. The error is an *Error.
func Parse(text string, form Form) (*Template, error) {
	if !utf8.ValidString(text) {
		return nil, &Error{Line: 1, Message: "the template is not valid UTF-8"}
	}
	parsed, err := parseTree(text)
	if err != nil {
		return nil, err
	}
	verbatim, maybeJSON := form == VerbatimHTML, form == JSONText
	if verbatim {
		form = HTML
	} else if maybeJSON {
		form = Text
	}
	var plain []piece
	if form == Text || form == URL {
		plain = splitPlainTemplate(parsed.Root) // before the walker adds its checks
	}
	w := &walker{text: text, form: form}
	w.walkList(parsed.Root, true, followingText{})
	if w.err != nil {
		return nil, w.err
	}
	for i := range plain {
		if plain[i].name != "" {
			plain[i].encoding = w.encodings[0]
			w.encodings = w.encodings[1:]
		}
	}
	t := &Template{text: text, plain: plain, uses: w.uses, single: isSingleAction(parsed.Root), lines: w.newlines, formats: w.formats}
	t.isURL = form == URL
	t.lastSize.Store(int32(min(len(text), maxPresized)))
	for _, u := range w.uses {
		t.names = append(t.names, u.Name)
	}
	slices.Sort(t.names)
	t.names = slices.Compact(t.names)
	if maybeJSON && w.markValues() {
		t.unmark, t.plain, t.single = checkJSON, nil, false
	}
	if form == AddressList {
		w.markAllValues()
		t.unmark = func(s string) (string, error) { return withoutMarkers.Replace(s), nil }
	}
	if maybeJSON {
		w.addJSONChecksToPrintf()
	}
	if form == HTML {
		t.execute, err = w.escapeHTML(parsed, verbatim)
	} else {
		t.execute, err = newExecutor(parsed, w.calledFunctions())
	}
	w.announceValues()
	return t, err
}

// parseTree checks the syntax of text. The error is an *Error.
func parseTree(text string) (*parse.Tree, error) {
	trees, err := parse.Parse(name, text, "", "", allFunctions(), standardFunctions)
	if err != nil {
		return nil, suggestQuoting(parseError(err), text)
	}
	if len(trees) > 1 {
		return nil, &Error{Line: 1, Message: "define and block are not supported; write the content inline"}
	}
	return trees[name], nil
}

// newExecutor returns the function that executes a tree without HTML escaping.
func newExecutor(tree *parse.Tree, functions texttemplate.FuncMap) (func(io.Writer, any) error, error) {
	t, err := texttemplate.New(name).Funcs(functions).AddParseTree(name, tree)
	if err != nil {
		return nil, parseError(err)
	}
	return t.Execute, nil
}

// escapeHTML passes the tree to html/template and forces escaping, so that malformed HTML is
// reported at load time. It returns the function that executes the template.
func (w *walker) escapeHTML(tree *parse.Tree, verbatim bool) (func(io.Writer, any) error, error) {
	w.keepConditionals()
	var written []savedText
	if verbatim {
		written = w.saveText()
	}
	page, err := htmltemplate.New(name).AddParseTree(name, tree)
	if err != nil {
		return nil, parseError(err)
	}
	// html/template escapes on the first Execute. The writer has no budget, so execution stops at the first write.
	var wrong *htmltemplate.Error
	if err := page.Execute(&limitedWriter{}, map[string]any{}); errors.As(err, &wrong) {
		if wrong.ErrorCode == htmltemplate.ErrEndContext {
			return nil, &Error{Line: max(wrong.Line, 1), Message: "the HTML has an unclosed tag, attribute, comment, script or style"}
		}
		if wrong.Node != nil {
			wrong.Line = w.lineOf(wrong.Node)
		}
		return nil, &Error{Line: max(wrong.Line, 1), Message: wrong.Description}
	}
	restoreText(written)
	w.inlineMarkers()
	w.shareSource()
	keepRawQueries(w.prints)
	failOnUnsafeValues(w.prints)
	return page.Funcs(w.calledFunctions()).Execute, nil
}

// Uses returns the variable references in source order.
func (t *Template) Uses() []Use { return t.uses }

// Single reports whether the template is exactly one action and nothing else.
func (t *Template) Single() bool { return t.single }

// Lines returns the line on which each piece of literal text with a line break starts.
func (t *Template) Lines() []int { return t.lines }

// Budget holds the remaining output bytes and steps. Templates that share a Budget are limited
// together.
type Budget struct{ bytes, steps int }

// NewBudget returns the budget for one message.
func NewBudget() *Budget { return &Budget{bytes: MaxOutput, steps: maxSteps} }

// Render executes the template with a new Budget.
func (t *Template) Render(data map[string]any) (string, error) {
	return t.RenderWithin(NewBudget(), data)
}

// RenderWithin executes the template and deducts its cost from budget. It reads only the variables
// that the template references. The error is an *Error.
func (t *Template) RenderWithin(budget *Budget, data map[string]any) (string, error) {
	return t.RenderFor(Locale{}, budget, data)
}

// RenderFor is like RenderWithin, but formats values for the given locale.
func (t *Template) RenderFor(locale Locale, budget *Budget, data map[string]any) (string, error) {
	if s, ok := t.renderPlain(budget, data); ok {
		return s, nil
	}
	marked, err := t.renderMarked(locale, budget, data)
	if err != nil {
		return "", err
	}
	return t.finishOutput(marked)
}

// renderMarked executes the template, and leaves any markers in the output.
func (t *Template) renderMarked(locale Locale, budget *Budget, data map[string]any) (string, error) {
	seen := make(map[string]any, len(t.names))
	convert := keepLongDecimals
	if t.formats {
		convert = normalizeExact
		seen[formatterKey] = locale.newFormatter()
	}
	for _, n := range t.names {
		seen[n] = convert(data[n])
	}
	out := limitedWriter{budget: *budget}
	out.buf.Grow(int(t.lastSize.Load()) * 17 / 16)
	err := t.execute(&out, seen)
	t.lastSize.Store(int32(min(out.buf.Len(), maxPresized)))
	*budget = out.budget
	if err != nil {
		return "", renderError(err)
	}
	if err := t.checkLinks(out.buf.String(), out.values); err != nil {
		return "", err
	}
	return out.buf.String(), nil
}

// checkLinks returns an error if one of the values moves a link in the output, which may have markers.
func (t *Template) checkLinks(output string, values []printedValue) error {
	r := rendered{output, values, t.isURL}
	if t.unmark != nil && strings.Contains(output, schemeEnd) {
		r = r.rewriteValues(0, len(output), withoutMarkers.Replace)
	}
	if fault := r.checkLinks(); fault != nil {
		return &Error{Line: lineAt(t.text, fault.action), Message: fault.message}
	}
	return nil
}

// finishOutput removes the markers from rendered text and validates it.
func (t *Template) finishOutput(s string) (_ string, err error) {
	if t.unmark != nil {
		if s, err = t.unmark(s); err != nil {
			return "", err
		}
	}
	if !utf8.ValidString(s) {
		return "", &Error{Line: 1, Message: "the rendered output is not valid UTF-8"}
	}
	return s, nil
}

// piece is literal text, or the name of a variable to print.
type piece struct {
	text, name string
	encoding   urlEncoding
}

// splitPlainTemplate splits a template into text and variables. It returns nil if the template does anything else.
func splitPlainTemplate(l *parse.ListNode) []piece {
	var all []piece
	for _, n := range l.Nodes {
		switch n := n.(type) {
		case *parse.TextNode:
			all = append(all, piece{text: string(n.Text)})
		case *parse.ActionNode:
			if len(n.Pipe.Decl) > 0 || len(n.Pipe.Cmds) != 1 || len(n.Pipe.Cmds[0].Args) != 1 {
				return nil
			}
			f, isField := n.Pipe.Cmds[0].Args[0].(*parse.FieldNode)
			if !isField || len(f.Ident) != 1 {
				return nil
			}
			all = append(all, piece{name: f.Ident[0]})
		default:
			return nil
		}
	}
	return all
}

// renderPlain is a fast path, ten times faster than execute, for templates that only insert strings. It returns
// false for any other template or any error, and the caller then falls back to execute.
func (t *Template) renderPlain(budget *Budget, data map[string]any) (string, bool) {
	if t.plain == nil {
		return "", false
	}
	b := make([]byte, 0, 256)
	values := make([]printedValue, 0, 8)
	for _, p := range t.plain {
		s := p.text
		if p.name != "" {
			var isString bool
			if c, isCell := asCell(data[p.name]); isCell {
				s, isString = c.text, true
			} else {
				s, isString = data[p.name].(string)
			}
			if !isString || !utf8.ValidString(s) {
				return "", false
			}
			if s = p.encoding.encode(s); s != "" {
				values = append(values, printedValue{from: len(b), to: len(b) + len(s)})
			}
		}
		if len(b)+len(s) > budget.bytes {
			return "", false
		}
		b = append(b, s...)
	}
	out := string(b)
	if len(t.plain) > budget.steps || (rendered{out, values, t.isURL}).checkLinks() != nil {
		return "", false
	}
	budget.bytes, budget.steps = budget.bytes-len(b), budget.steps-len(t.plain)
	return out, true
}

var (
	errTooLong = fmt.Errorf("the rendered output exceeds the limit of %d bytes", MaxOutput)
	errTooMany = fmt.Errorf("the template exceeds the limit of %d steps; use fewer loop iterations", maxSteps)
	parseMsg   = lazyregexp.New(`^(?:html/)?template: ` + name + `:(\d+)(?::\d+)?: (.*)`)
	renderMsg  = lazyregexp.New(`(?s)^template: ` + name + `:(\d+)(?::\d+)?: executing ".*?" at <(.*?)>: (.*)$`)
	callMsg    = lazyregexp.New(`(?s)^error calling \S+: (.*)$`)
	notDefined = lazyregexp.New(`^function "(.*)" not defined$`)
	startedAt  = lazyregexp.New(` started at ` + name + `:(\d+)`)
)

// maxPresized limits the memory reserved for an output before its size is known.
const maxPresized = 128 << 10

// limitedWriter enforces a Budget. The walker adds an empty write to each loop iteration, so
// counting writes also limits loops.
type limitedWriter struct {
	buf    strings.Builder
	budget Budget
	valueRecorder
}

func (b *limitedWriter) Write(p []byte) (int, error) {
	if !b.record(p, b.buf.Len()) {
		return len(p), nil
	}
	if b.budget.steps--; b.budget.steps < 0 {
		return 0, errTooMany
	}
	if b.budget.bytes -= len(p); b.budget.bytes < 0 {
		return 0, errTooLong
	}
	return b.buf.Write(p)
}

func parseError(err error) *Error {
	m := parseMsg.FindStringSubmatch(err.Error())
	if m == nil {
		return &Error{Line: 1, Message: err.Error()}
	}
	line, _ := strconv.Atoi(m[1])
	message := m[2]
	if at := startedAt.FindStringSubmatch(message); at != nil {
		// Report the line where an unclosed action starts, rather than the last line of the file.
		line, _ = strconv.Atoi(at[1])
		message = strings.Replace(message, at[0], "", 1)
	}
	if f := notDefined.FindStringSubmatch(message); f != nil {
		message = unknownFunctionMessage(f[1])
		if f[1] != "include" {
			message += fmt.Sprintf("; a variable needs a dot, as in {{.%s}}", f[1])
			// Short names such as "not" and "len" resemble too many words.
			if meant := nearest.Name(f[1], Functions()); len(meant) > 3 {
				message += ", and the closest function is " + meant
			}
		}
	}
	return &Error{Line: line, Message: message}
}

func unknownFunctionMessage(function string) string {
	if function == "include" {
		return `include works only in message templates, and takes only a quoted file name: {{include "footer.html"}}`
	}
	return fmt.Sprintf("unknown function %q; allowed: %s", function, strings.Join(Functions(), ", "))
}

// renderError shortens a text/template error to one line. The result names variables but never
// their values, because it is logged and returned to API clients.
func renderError(err error) *Error {
	m := renderMsg.FindStringSubmatch(err.Error())
	if m == nil {
		return &Error{Line: 1, Message: err.Error()}
	}
	line, _ := strconv.Atoi(m[1])
	message := m[3]
	if c := callMsg.FindStringSubmatch(message); c != nil {
		message = c[1]
	}
	if strings.HasPrefix(message, "range can't iterate over") {
		message = "range requires a list" // the original message includes the value
	}
	if strings.HasSuffix(message, "on zero Value") {
		message = errNotSet.Error()
	}
	if !strings.HasPrefix(m[2], "_") {
		message = restoreSource(m[2]) + ": " + message
	}
	return &Error{Line: line, Message: message}
}
