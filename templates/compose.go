package templates

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template/parse"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/safetemplate"
)

// Layouts and partials are expanded into one text before it is parsed. Escaping and
// variable checks therefore cover the whole message, and rendering reads no files.

const (
	// maxSource limits the size of a field after expansion, and maxIncludes the number of
	// files expanded into it.
	maxSource   = safetemplate.MaxOutput
	maxIncludes = 1000
)

type position struct {
	file string
	line int
}

type sourceError struct {
	position
	message string
}

func (p position) errorf(format string, args ...any) *sourceError {
	return &sourceError{p, fmt.Sprintf(format, args...)}
}

// source is template text: a YAML string or a whole file.
type source struct {
	text, file string
	// lineAt converts a line of text to a line of file.
	lineAt func(int) int
}

func (s source) at(line int) position { return position{s.file, s.lineAt(line)} }

// lineMap holds the origin of each line of an expanded text.
type lineMap []lineRun

// lineRun is a number of consecutive lines of one file, from a position on.
type lineRun struct {
	position
	count int
}

// add appends the origin of the next line.
func (m *lineMap) add(at position) {
	if n := len(*m); n > 0 {
		if last := &(*m)[n-1]; last.file == at.file && last.line+last.count == at.line {
			last.count++
			return
		}
	}
	*m = append(*m, lineRun{at, 1})
}

// at returns the origin of a line, or of the nearest line if it is out of range.
func (m lineMap) at(line int) (at position) {
	line = max(line, 1)
	for _, run := range m {
		at = position{run.file, run.line + min(line, run.count) - 1}
		line -= run.count
		if line <= 0 {
			break
		}
	}
	return at
}

// all returns the origin of each line.
func (m lineMap) all() (all []position) {
	for _, run := range m {
		for i := range run.count {
			all = append(all, position{run.file, run.line + i})
		}
	}
	return all
}

var (
	// wholeAction matches a comment or an action, including quoted braces within it.
	wholeAction = lazyregexp.New(`(?s)\{\{(?:-\s)?/\*.*?\*/(?:\s-)?\}\}|\{\{(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`|[^\"'`]" + `)*?\}\}`)
	// directive matches {{include "NAME"}} and {{content}}. Its groups are the left trim
	// marker, the name and the right trim marker.
	directive    = lazyregexp.New(`^\{\{(?:(-)\s)?\s*(?:include\s+"([^"]+)"|content)\s*(?:\s(-))?\}\}$`)
	variableName = lazyregexp.New(`\$[\pL\p{Nd}_]+`)
	syntaxError  = lazyregexp.New(`(?s)^template: :(\d+): (.*?)(?: started at :(\d+))?$`)
)

// composer expands the layout and partials of one field.
type composer struct {
	open func(name string, at position) (source, *sourceError)

	// parts holds the non-empty pieces of the expanded text, and size their total length.
	parts []string
	size  int
	lines lineMap
	// sources lists everything that was expanded, and stack the files being expanded.
	sources []source
	stack   []string
	// placed is true once a layout's {{content}} directive has been expanded.
	placed bool
}

// expand appends s to the output, replacing its {{include}} and {{content}} directives. content is the text for
// {{content}}, and is nil unless a layout is being expanded.
func (c *composer) expand(s source, content *source) *sourceError {
	c.sources, c.stack = append(c.sources, s), append(c.stack, s.file)
	defer func() { c.stack = c.stack[:len(c.stack)-1] }()
	done, line := 0, 1
	for _, span := range wholeAction.FindAllStringIndex(s.text, -1) {
		m := directive.FindStringSubmatch(s.text[span[0]:span[1]])
		if m == nil {
			continue
		}
		line = c.write(s, s.text[done:span[0]], line)
		c.writeSeparator(m[1] != "", false)
		if err := c.insertSource(m[2], s.at(line), content); err != nil {
			return err
		}
		c.writeSeparator(false, m[3] != "")
		done, line = span[1], line+strings.Count(m[0], "\n")
	}
	c.write(s, s.text[done:], line)
	return nil
}

// insertSource expands the named partial, or the layout's content if name is empty.
func (c *composer) insertSource(name string, at position, content *source) (err *sourceError) {
	var s source
	switch {
	case name != "":
		if s, err = c.open(name, at); err != nil {
			return err
		}
	case content == nil:
		return at.errorf("{{content}} is allowed only in a layout")
	default:
		s, content, c.placed = *content, nil, true
	}
	if i := slices.Index(c.stack, s.file); i >= 0 {
		return at.errorf("include cycle: %s -> %s", strings.Join(c.stack[i:], " -> "), s.file)
	}
	if len(c.sources) > maxIncludes || c.size+len(s.text) > maxSource {
		return at.errorf("the field exceeds the limit of %d includes or %d bytes", maxIncludes, maxSource)
	}
	s.text = strings.TrimSuffix(s.text, "\n")
	return c.expand(s, content)
}

// write appends text, which starts at the given line of s, and returns the number of the line on which it ends.
func (c *composer) write(s source, text string, line int) int {
	c.addPart(text)
	last := line + strings.Count(text, "\n")
	for ; line <= last; line++ {
		c.lines.add(s.at(line))
	}
	return last
}

func (c *composer) addPart(text string) {
	if text != "" {
		c.parts = append(c.parts, text)
		c.size += len(text)
	}
}

const separator = "/*\n*/"

// writeSeparator appends a template comment that contains a line break, so that no line of the expanded text mixes two
// source files.
func (c *composer) writeSeparator(trimLeft, trimRight bool) {
	left, right := "{{", "}}"
	followsBrace := len(c.parts) > 0 && strings.HasSuffix(c.parts[len(c.parts)-1], "{")
	if trimLeft || followsBrace { // "{{{" is a syntax error
		left = " {{- "
	}
	if trimRight {
		right = " -}}"
	}
	c.addPart(left + separator + right)
}

// checkSyntax parses each source separately, so that an error such as a missing {{end}}
// is reported in the file that has it.
func (c *composer) checkSyntax() *sourceError {
	if len(c.sources) == 1 {
		return nil
	}
	for _, s := range c.sources {
		// Declare every variable first, because a file can use variables that another file declares.
		var declarations strings.Builder
		for _, name := range variableName.FindAllString(s.text, -1) {
			declarations.WriteString("{{" + name + " := 0}}")
		}
		tree := &parse.Tree{Mode: parse.SkipFuncCheck}
		trees := map[string]*parse.Tree{}
		if _, err := tree.Parse(declarations.String()+s.text, "", "", trees); err != nil {
			m := syntaxError.FindStringSubmatch(err.Error())
			if m == nil {
				return s.at(1).errorf("%v", err)
			}
			line, _ := strconv.Atoi(m[1])
			if start, err := strconv.Atoi(m[3]); err == nil {
				line = start
			}
			return s.at(line).errorf("%s", m[2])
		}
		if len(trees) > 1 {
			return s.at(1).errorf("define and block are not supported; put each partial in its own file")
		}
	}
	return nil
}

// locateError returns the origin of an error in the expanded text. Malformed HTML is reported without a line, so
// locateError looks for a source that is malformed by itself.
func (c *composer) locateError(err *safetemplate.Error, form safetemplate.Form) position {
	if err.Line == 1 && len(c.sources) > 1 {
		for _, s := range slices.Backward(c.sources) {
			if _, own := safetemplate.Parse(wholeAction.ReplaceAllString(s.text, ""), form); own != nil {
				return s.at(1)
			}
		}
	}
	return c.lines.at(err.Line)
}

// expandField expands the layout and partials of a field whose text is s. For the field html, for example, the setting
// html_file replaces s and html_layout wraps it.
func (p *parser) expandField(field string, s source) (*composer, *sourceError) {
	c := &composer{open: p.open}
	var err *sourceError
	if name, ok := p.settings[field+fileSuffix]; ok {
		if s, err = p.open(name.Value, position{p.doc.File(), name.Line}); err != nil {
			return nil, err
		}
		if isBlank(s.text) {
			return nil, s.at(1).errorf("the file is empty")
		}
	}
	var content *source
	if name, ok := p.settings[field+layoutSuffix]; ok {
		content = new(s)
		if s, err = p.open(name.Value, position{p.doc.File(), name.Line}); err != nil {
			return nil, err
		}
	}
	if err := c.expand(s, content); err != nil {
		return nil, err
	}
	if err := c.checkSyntax(); err != nil {
		return nil, err
	}
	if content != nil && !c.placed {
		return nil, s.at(1).errorf("a layout must contain {{content}}")
	}
	return c, nil
}
