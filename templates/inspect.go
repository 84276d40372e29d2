package templates

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/safetemplate"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// Inspect compares the template with samples of its data, like safetemplate.Template.Inspect. It returns the gaps by file,
// which is the template's own file or one of its layouts, partials and HTML files.
func (t *Template) Inspect(samples ...map[string]any) map[string][]safetemplate.Gap {
	gaps := map[string][]safetemplate.Gap{}
	locale := safetemplate.Locale{Recipient: foldLocale(t.Locale), Text: t.language}
	for _, f := range t.fields {
		for _, l := range leavesOf(f.node) {
			for _, gap := range l.template.Inspect(locale, samples...) {
				at := l.lines.at(gap.Line)
				gap.Line = at.line
				gaps[at.file] = append(gaps[at.file], gap)
			}
		}
	}
	return gaps
}

// Locate converts an error from rendering the template, or from a channel that rejects the result, to a problem at the
// file and line that caused it.
func (t *Template) Locate(err error) strictyaml.Problem {
	p := strictyaml.Problem{File: t.File, Line: 1, Message: err.Error()}
	e, ok := errors.AsType[*notifier.Error](err)
	if !ok {
		return p
	}
	path := strings.TrimPrefix(strings.TrimPrefix(e.Field, t.Place()), ": ")
	if p.Message = e.Message; path == "" {
		return p
	}
	p.Message = path + ": " + e.Message
	top := path[:strings.IndexAny(path+".", ".[ ")]
	for _, at := range t.positionsOf(top) {
		if message, found := strings.CutPrefix(e.Message, t.describePosition(at)+": "); found {
			return strictyaml.Problem{File: at.file, Line: at.line, Message: path + ": " + message}
		}
	}
	p.Line = max(t.FieldLine(top), 1)
	return p
}

// FieldLine returns the first line of a top-level field's text in t.File, or 0 if the file has none.
func (t *Template) FieldLine(name string) (line int) {
	for _, at := range t.positionsOf(name) {
		if at.file == t.File && (line == 0 || at.line < line) {
			line = at.line
		}
	}
	return line
}

// positionsOf returns the origin of each line of a top-level field.
func (t *Template) positionsOf(name string) (all []position) {
	for _, f := range t.fields {
		if f.rule.Name == name {
			for _, l := range leavesOf(f.node) {
				all = append(all, l.lines.all()...)
			}
		}
	}
	return all
}

// leavesOf returns the strings under n.
func leavesOf(n node) (leaves []*leaf) {
	switch n := n.(type) {
	case *leaf:
		return []*leaf{n}
	case []node:
		for _, item := range n {
			leaves = append(leaves, leavesOf(item)...)
		}
	case map[string]node:
		for _, k := range slices.Sorted(maps.Keys(n)) {
			leaves = append(leaves, leavesOf(n[k])...)
		}
	}
	return leaves
}
