package table

import (
	"bufio"
	"encoding/csv"
	"errors"
	"strings"
	"unicode"
)

// readRow parses the row that starts with line. If a quote is never closed, only that line is
// consumed.
func (r *Reader) readRow(line string) ([]string, error) {
	quotes := strings.Count(line, `"`)
	if quotes == 0 {
		return strings.Split(line, string(r.Separator)), nil
	}
	cells, err := r.parser.parse(line, r.Separator, false)
	if err == nil {
		return cells, nil
	}
	if quotes%2 == 0 || errors.Is(err, csv.ErrBareQuote) {
		if cells = r.parser.splitLoosely(line, r.Separator); cells != nil {
			return cells, nil
		}
	}
	lines := []string{line}
	for size := len(line); quotes%2 == 1 && size < maxRowBytes; {
		more, ok := r.readLine()
		if !ok {
			break
		}
		lines, size, quotes = append(lines, more), size+len(more)+1, quotes+strings.Count(more, `"`)
	}
	if cells, err = r.parser.parse(strings.Join(lines, "\n"), r.Separator, false); err != nil {
		r.Unread(lines[1:]...)
		return nil, errors.New("unbalanced double quote")
	}
	return cells, nil
}

// parser parses single rows. It reuses the buffer that csv.Reader would allocate for each.
type parser struct{ buffer bufio.Reader }

func (p *parser) parse(row string, separator rune, lazyQuotes bool) ([]string, error) {
	p.buffer.Reset(strings.NewReader(row))
	r := csv.NewReader(&p.buffer)
	r.Comma, r.LazyQuotes = separator, lazyQuotes
	r.TrimLeadingSpace = separator != '\t' // trimming tabs would drop empty cells
	return r.Read()
}

// splitLoosely splits a line whose quotes need not be valid CSV, as in `"Lee, Ann" <a@b>` or
// `27" screen`. It returns nil if the line cannot be parsed.
func (p *parser) splitLoosely(line string, separator rune) []string {
	if strings.Count(line, `"`)%2 == 1 {
		cells, _ := p.parse(line, separator, true) // nil after an error
		return cells
	}
	cells := SplitUnquoted(line, string(separator))
	for i, cell := range cells {
		if cell = strings.TrimSpace(cell); len(cell) > 1 && cell[0] == '"' && cell[len(cell)-1] == '"' {
			cells[i] = strings.ReplaceAll(cell[1:len(cell)-1], `""`, `"`)
		}
	}
	return cells
}

// SplitUnquoted splits s at each of the ASCII separators that is outside double quotes.
func SplitUnquoted(s, separators string) (parts []string) {
	start, quoted := 0, false
	for i, c := range s {
		if c == '"' {
			quoted = !quoted
		} else if !quoted && strings.ContainsRune(separators, c) {
			parts, start = append(parts, s[start:i]), i+1
		}
	}
	return append(parts, s[start:])
}

// cleanCells removes the white space around each cell and Excel's ="…" marker for text.
func cleanCells(cells []string) []string {
	for i, cell := range cells {
		cell = strings.TrimFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
		if inner, ok := strings.CutPrefix(cell, `="`); ok {
			cell = strings.TrimSuffix(inner, `"`)
		}
		cells[i] = cell
	}
	return cells
}
