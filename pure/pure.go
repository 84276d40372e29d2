// Package pure is Go templates that are functions of their data alone: no
// clock, no randomness, no counters, no files, and always an end. The same
// template over the same data gives the same bytes, today and in a repeat next
// week.
//
// What a template may call is closed (see Functions); define, template, block
// and call are refused, loops are counted and the output is bounded. A value
// that is absent may be asked about (if, with, default) but never printed.
package pure

import (
	"bytes"
	"errors"
	"fmt"
	htmltemplate "html/template"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	texttemplate "text/template"
	"text/template/parse"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/localize"
)

const (
	// MaxOutput is the longest text, in bytes, that a template may give.
	MaxOutput = 1 << 20
	// maxSteps bounds the loops of one budget.
	maxSteps = 100_000
)

// Form is what a template's output is.
type Form uint8

const (
	// Text is written as it is, but for values within a URL.
	Text Form = iota
	// HTML is escaped by where in the page a value stands.
	HTML
	// JSON is for a template of exactly one action: its result as JSON, with its type.
	JSON
	// URL is one URL: all but what it begins with is encoded. In Text and HTML a URL is
	// found by its beginning, such as https://.
	URL
	// VerbatimHTML is like HTML, but keeps the markup as written, including comments.
	VerbatimHTML
	// JSONText is like Text, but if the output is a JSON document, rendering fails when a
	// value would change its structure.
	JSONText
)

// Use is one place in a template that reads a variable of the data.
type Use struct {
	Name string
	// Line is the line in the template, counted from 1.
	Line int
}

// Error is what is wrong with a template, or with rendering it.
type Error struct {
	// Line is the line in the template, counted from 1.
	Line    int
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Template is a parsed template. It is safe for concurrent use.
type Template struct {
	execute func(io.Writer, any) error
	// plain is the template as a row of texts and variables, where it is no more.
	plain  []piece
	uses   []Use
	names  []string
	single bool
	lines  []int
	// formats is true if the template calls a formatting function.
	formats bool
	// marked is true if the output must go through checkJSON.
	marked bool
}

// name is the name under which the Go packages know a template; it shows in
// their messages and is cut out of ours.
const name = "t"

// Parse reads a template. The error is an *Error.
func Parse(text string, form Form) (*Template, error) {
	if !utf8.ValidString(text) {
		return nil, &Error{Line: 1, Message: "the template is not valid UTF-8"}
	}
	parsed, err := texttemplate.New(name).Funcs(functions()).Parse(text)
	if err != nil {
		return nil, parseError(err)
	}
	if parsed.Tree == nil || parsed.Root == nil {
		return &Template{execute: func(io.Writer, any) error { return nil }}, nil
	}
	if len(parsed.Templates()) > 1 {
		return nil, &Error{Line: 1, Message: "define and block are not supported; write the content inline"}
	}
	verbatim, maybeJSON := form == VerbatimHTML, form == JSONText
	if verbatim {
		form = HTML
	} else if maybeJSON {
		form = Text
	}
	var plain []piece
	if form == Text || form == URL {
		plain = pieces(parsed.Root) // before the walker adds its checks
	}
	w := &walker{text: text, form: form}
	w.list(parsed.Root, true)
	if w.err != nil {
		return nil, w.err
	}
	for i := range plain {
		if plain[i].name != "" {
			plain[i].place, w.places = w.places[0], w.places[1:]
		}
	}
	t := &Template{plain: plain, uses: w.uses, single: singleAction(parsed.Root), lines: w.newlines, formats: w.formats}
	for _, u := range w.uses {
		t.names = append(t.names, u.Name)
	}
	slices.Sort(t.names)
	t.names = slices.Compact(t.names)
	t.execute = parsed.Execute
	if maybeJSON && w.markValues() {
		t.marked, t.plain, t.single = true, nil, false
	}
	if form == HTML {
		w.keepConditionals()
		if verbatim {
			defer restoreText(w.saveText())
		}
		t.execute, err = w.escaped(parsed.Tree)
	}
	return t, err
}

// escaped hands the tree to html/template and makes it escape now, so that a
// page it cannot escape is found when it is loaded.
func (w *walker) escaped(tree *parse.Tree) (func(io.Writer, any) error, error) {
	page, err := htmltemplate.New(name).Funcs(functions()).AddParseTree(name, tree)
	if err != nil {
		return nil, parseError(err)
	}
	// Escaping happens before execution, which the empty budget stops at the first write.
	var wrong *htmltemplate.Error
	if err := page.Execute(&bounded{}, map[string]any{}); errors.As(err, &wrong) {
		if wrong.ErrorCode == htmltemplate.ErrEndContext {
			return nil, &Error{Line: max(wrong.Line, 1), Message: "the HTML has an unclosed tag, attribute, comment, script or style"}
		}
		if wrong.Node != nil {
			wrong.Line = w.line(wrong.Node)
		}
		return nil, &Error{Line: max(wrong.Line, 1), Message: wrong.Description}
	}
	keep(w.prints)
	return page.Execute, nil
}

// Uses returns every place that reads a variable, in the order of the text.
func (t *Template) Uses() []Use { return t.uses }

// Single reports whether the template is exactly one action and nothing else.
func (t *Template) Single() bool { return t.single }

// Lines returns the lines whose plain text has a line break.
func (t *Template) Lines() []int { return t.lines }

// Budget is what renderings may still use: bytes of output and steps. One that
// is handed to several templates bounds them together.
type Budget struct{ bytes, steps int }

// NewBudget returns a budget of MaxOutput bytes and the steps of one message.
func NewBudget() *Budget { return &Budget{bytes: MaxOutput, steps: maxSteps} }

// Render gives the template's text over data, within a budget of its own.
func (t *Template) Render(data map[string]any) (string, error) {
	return t.RenderWithin(NewBudget(), data)
}

// RenderWithin gives the template's text over data and takes what it uses off
// the budget. Of the data it sees the variables that it names. The error is an
// *Error.
func (t *Template) RenderWithin(budget *Budget, data map[string]any) (string, error) {
	return t.RenderFor(Locale{}, budget, data)
}

// RenderFor is like RenderWithin, but formats values for the given locale.
func (t *Template) RenderFor(locale Locale, budget *Budget, data map[string]any) (string, error) {
	if s, ok := t.joined(budget, data); ok {
		return s, nil
	}
	seen := make(map[string]any, len(t.names))
	convert := normal
	if t.formats {
		convert = exact
		seen[formatterKey] = localize.New(locale.Recipient, locale.Text, locale.TimeZone)
	}
	for _, n := range t.names {
		seen[n] = convert(data[n])
	}
	out := bounded{budget: *budget}
	err := t.execute(&out, seen)
	*budget = out.budget
	if err != nil {
		return "", renderError(err)
	}
	s := out.buf.String()
	if t.marked {
		if s, err = checkJSON(s); err != nil {
			return "", err
		}
	}
	if !utf8.ValidString(s) {
		return "", &Error{Line: 1, Message: "the rendered output is not valid UTF-8"}
	}
	return s, nil
}

// piece is text as it is, or a variable to print.
type piece struct {
	text, name string
	// place is the variable's within a URL.
	place place
}

// pieces returns nil for a template that does more than print variables.
func pieces(l *parse.ListNode) []piece {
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

// joined gives what execute would where only strings are put in their places,
// which is most of what there is and takes a tenth of the time. Whatever is out
// of the ordinary is left to execute, which has the words for it.
func (t *Template) joined(budget *Budget, data map[string]any) (string, bool) {
	if t.plain == nil {
		return "", false
	}
	b := make([]byte, 0, 256)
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
			if p.place != noPlace {
				s = asPart(p.place, s)
			}
		}
		if len(b)+len(s) > budget.bytes {
			return "", false
		}
		b = append(b, s...)
	}
	if len(t.plain) > budget.steps {
		return "", false
	}
	budget.bytes, budget.steps = budget.bytes-len(b), budget.steps-len(t.plain)
	return string(b), true
}

var (
	errTooLong  = fmt.Errorf("the rendered output exceeds the limit of %d bytes", MaxOutput)
	errTooMany  = fmt.Errorf("the template exceeds the limit of %d steps; use fewer loop iterations", maxSteps)
	parseMsg    = regexp.MustCompile(`^(?:html/)?template: ` + name + `:(\d+)(?::\d+)?: (.*)`)
	renderMsg   = regexp.MustCompile(`(?s)^template: ` + name + `:(\d+)(?::\d+)?: executing ".*?" at <(.*?)>: (.*)$`)
	callMsg     = regexp.MustCompile(`(?s)^error calling \S+: (.*)$`)
	notDefined  = regexp.MustCompile(`^function "(.*)" not defined$`)
	startedAt   = regexp.MustCompile(` started at ` + name + `:(\d+)`)
	hiddenCalls = regexp.MustCompile(`^_`)
)

// bounded is where a template writes. Every turn of a loop writes at least
// nothing (see walker), so counting writes bounds the loops as well.
type bounded struct {
	buf    bytes.Buffer
	budget Budget
}

func (b *bounded) Write(p []byte) (int, error) {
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
		// Where it began says more than where the text ended.
		line, _ = strconv.Atoi(at[1])
		message = strings.Replace(message, at[0], "", 1)
	}
	if f := notDefined.FindStringSubmatch(message); f != nil {
		message = notAllowed(f[1])
	}
	return &Error{Line: line, Message: message}
}

func notAllowed(function string) string {
	if function == "include" {
		return `include works only in message templates, and takes only a quoted file name: {{include "footer.html"}}`
	}
	return fmt.Sprintf("unknown function %q; allowed: %s", function, strings.Join(Functions(), ", "))
}

// renderError turns what text/template says into one short line. It names
// variables, never their values: the line goes back to the caller and into logs.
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
		message = "range requires a list" // the library's message goes on with the value
	}
	if strings.HasSuffix(message, "on zero Value") {
		message = errNotSet.Error()
	}
	if !hiddenCalls.MatchString(m[2]) {
		message = asWritten(m[2]) + ": " + message
	}
	return &Error{Line: line, Message: message}
}
