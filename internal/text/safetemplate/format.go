package safetemplate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template/parse"
	"unicode"
	"unicode/utf8"

	"github.com/rivo/uniseg"

	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/localize"
)

// Locale selects the output of money, number, date, time and plural. The zero value
// means English, and each timestamp's own offset.
type Locale struct {
	// Recipient is the recipient's language tag, such as de-CH.
	Recipient string
	// Text is the language tag of the template's text. It selects the plural rules, and
	// replaces a Recipient that is empty or unknown.
	Text string
	// TimeZone is an IANA time zone name or a UTC offset. If it is empty, a timestamp keeps its own offset.
	TimeZone string
	// IsSMS makes the functions, including truncate, write only punctuation of the GSM alphabet.
	IsSMS bool
}

func (l Locale) newFormatter() *localize.Formatter {
	f := localize.New(l.Recipient, l.Text, l.TimeZone)
	if l.IsSMS {
		return f.ForSMS()
	}
	return f
}

// UsesLocale reports whether the template calls a formatting function.
func (t *Template) UsesLocale() bool { return t.formats }

// formatterKey is the data key of the *localize.Formatter. It is not an identifier, so
// a template cannot reference it.
const formatterKey = "(formatter)"

// format is a formatting function for templates.
type format struct {
	usage            string
	minArgs, maxArgs int
	// samples are valid arguments that replace variables when a call is validated at parse time.
	samples []string
	// readCell converts the first argument if it is a table cell.
	readCell func(any) (any, error)
	// checkCell is optional. It returns an error if apply would misprint the converted cell.
	checkCell func(f *localize.Formatter, args []string, fileLocale string) error
	apply     func(f *localize.Formatter, args []string) (string, error)
}

const (
	sampleTime       = "2026-03-14T09:30:00Z"
	defaultDateStyle = "medium"
)

var formats = map[string]format{
	"money": {`money .total "EUR"`, 2, 3, []string{"1", "EUR", "minor"}, cellAsNumber, nil,
		func(f *localize.Formatter, args []string) (string, error) {
			if argOr(args, 2, "minor") != "minor" {
				return "", errors.New(`the third argument must be "minor" or omitted`)
			}
			return f.Money(args[0], args[1], len(args) == 3)
		}},
	"number": {`number .weight 2`, 1, 2, []string{"1", "1"}, cellAsNumber, nil,
		func(f *localize.Formatter, args []string) (string, error) {
			if len(args) == 2 {
				return f.Fixed(args[0], args[1])
			}
			return f.Number(args[0])
		}},
	"date": {`date .paid_at "long"`, 1, 2, []string{sampleTime, "long"}, cellAsDate,
		func(f *localize.Formatter, args []string, fileLocale string) error {
			return cell.CheckDateStyle(args[0], fileLocale, f, argOr(args, 1, defaultDateStyle))
		},
		func(f *localize.Formatter, args []string) (string, error) {
			return f.Date(args[0], argOr(args, 1, defaultDateStyle))
		}},
	"time": {`time .paid_at "short"`, 1, 2, []string{sampleTime, "short"}, cellAsDate,
		func(_ *localize.Formatter, args []string, fileLocale string) error {
			return cell.CheckTimestamp(args[0], fileLocale)
		},
		func(f *localize.Formatter, args []string) (string, error) {
			return f.Time(args[0], argOr(args, 1, "short"))
		}},
	"plural": {`plural .count "one" "# item" "other" "# items"`, 3, 99, []string{"1"}, cellAsNumber, nil,
		func(f *localize.Formatter, args []string) (string, error) { return f.Plural(args[0], args[1:]) }},
	"truncate": {`truncate 40 .comment`, 2, 2, []string{"1"}, cellAsNumber, nil,
		func(f *localize.Formatter, args []string) (string, error) {
			return truncate(args[0], args[1], f.Ellipsis())
		}},
}

func argOr(args []string, i int, fallback string) string {
	if i < len(args) {
		return args[i]
	}
	return fallback
}

// call is the function that templates execute. bindFormat supplies the formatter and
// has checked the number of values.
func (f format) call(formatter *localize.Formatter, values ...any) (string, error) {
	if formatter == nil {
		return "", errors.New("formatting functions cannot be used after assigning to $")
	}
	args := make([]string, len(values))
	for i, v := range values {
		var err error
		if i == 0 {
			if v, err = f.readCell(v); err != nil {
				return "", err
			}
		}
		if n, ok := v.(json.Number); ok {
			args[i] = n.String()
		} else if args[i], err = plainText(v); err != nil {
			return "", fmt.Errorf("argument %d %w", i+1, err)
		}
	}
	s, err := f.apply(formatter, args)
	if err != nil {
		return "", err
	}
	if c, ok := asCell(values[0]); ok && f.checkCell != nil {
		if err := f.checkCell(formatter, args, c.fileLocale); err != nil {
			return "", err
		}
	}
	return checkOutputLimit(s)
}

// bindFormat checks the constant arguments of a call to a formatting function, and
// inserts the formatter as the first argument. It ignores other commands.
func (w *walker) bindFormat(c *parse.CommandNode, piped bool) {
	function := functionName(c)
	f, ok := formats[function]
	if !ok {
		return
	}
	var args []string
	for i, arg := range c.Args[1:] {
		text := argOr(f.samples, i, "")
		switch arg := arg.(type) {
		case *parse.StringNode:
			text = arg.Text
		case *parse.NumberNode: // text/template would convert it to a float
			text = arg.Text
			c.Args[i+1] = &parse.StringNode{NodeType: parse.NodeString, Pos: arg.Pos, Quoted: text, Text: text}
		}
		args = append(args, text)
	}
	if piped {
		args = append(args, argOr(f.samples, len(args), ""))
	}
	// Reject a piped value with further arguments: it comes last, so ".weight | number 2" would format the 2.
	if len(args) < f.minArgs || len(args) > f.maxArgs || piped && len(args) > 1 && function != "truncate" {
		w.rejectNode(c, "%s: wrong number or order of arguments; example: {{%s}}", function, f.usage)
	} else if _, err := f.apply(localize.New("", "", ""), args); err != nil {
		w.rejectNode(c, "%s: %v; example: {{%s}}", function, err, f.usage)
	}
	formatter := &parse.VariableNode{NodeType: parse.NodeVariable, Pos: c.Pos, Ident: []string{"$", formatterKey}}
	c.Args = slices.Insert(c.Args, 1, parse.Node(formatter))
	w.formats = true
}

// truncate shortens s to limit user-perceived characters, including a final ellipsis. It omits three dots that
// would leave no room for text.
func truncate(limit, s, ellipsis string) (string, error) {
	n, err := strconv.Atoi(limit)
	if err != nil || n < 1 {
		return "", errors.New("the length must be a positive integer")
	}
	if firstCharacters(s, n) == s {
		return s, nil
	}
	width := utf8.RuneCountInString(ellipsis)
	if width > 1 && width >= n {
		return firstCharacters(s, n), nil
	}
	return strings.TrimRightFunc(firstCharacters(s, n-width), unicode.IsSpace) + ellipsis, nil
}

func firstCharacters(s string, n int) string {
	rest, state := s, -1
	for ; n > 0 && rest != ""; n-- {
		_, rest, _, state = uniseg.FirstGraphemeClusterInString(rest, state)
	}
	return s[:len(s)-len(rest)]
}
