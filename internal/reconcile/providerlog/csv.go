package providerlog

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// maxPreamble is the number of lines, such as a title, that may precede a CSV header.
const maxPreamble = 20

type header struct {
	// line is the header's line number, and end is the offset of the next line.
	line, end int
	separator rune
	names     []string
	// index holds the position of each mapped column.
	index map[string]int
}

// findHeader returns the first line of head that has all required columns.
func findHeader(head []byte, m *mapping) (*header, error) {
	var h header
	var fewest []string
	for line := range strings.Lines(string(head)) {
		h.line, h.end = h.line+1, h.end+len(line)
		if h.line > maxPreamble+1 {
			break
		}
		for _, h.separator = range ",;\t|" {
			h.names, _ = newCSVReader(strings.NewReader(line), h.separator).Read() // a title need not be valid CSV
			missing := h.locate(m)
			if len(missing) == 0 {
				return &h, nil
			}
			if fewest == nil || len(missing) < len(fewest) {
				fewest = missing
			}
		}
	}
	return nil, fmt.Errorf("the CSV header has no column %s; check -format or -columns", strings.Join(fewest, " and no column "))
}

// locate fills h.index and returns the required columns that are missing.
func (h *header) locate(m *mapping) (missing []string) {
	h.index = map[string]int{}
	for _, f := range fields {
		found := m.columns[f] == nil || slices.Contains(m.optional, f)
		for _, column := range m.columns[f] {
			i := slices.Index(h.names, column)
			if i < 0 {
				i = slices.IndexFunc(h.names, func(name string) bool { return foldName(name) == foldName(column) })
			}
			if i >= 0 {
				h.index[column], found = i, true
			}
		}
		if !found {
			missing = append(missing, m.describe(f))
		}
	}
	return missing
}

func newCSVReader(r io.Reader, separator rune) *csv.Reader {
	c := csv.NewReader(r)
	c.Comma, c.FieldsPerRecord, c.ReuseRecord = separator, -1, true
	c.TrimLeadingSpace = separator != '\t' // trimming tabs would drop empty cells
	return c
}

func readCSV(text *bufio.Reader, h *header, m *mapping, visit func(Entry) error) error {
	if _, err := text.Discard(h.end); err != nil {
		return err
	}
	r := newCSVReader(text, h.separator)
	for {
		var e Entry
		row, err := r.Read()
		switch syntax, ok := errors.AsType[*csv.ParseError](err); {
		case ok && syntax.Line > syntax.StartLine:
			e = Entry{Line: syntax.StartLine, Err: fmt.Errorf("%w; skipped through line %d", syntax.Err, h.line+syntax.Line)}
		case ok:
			e = Entry{Line: syntax.StartLine, Err: syntax.Err}
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case isBlank(row) || slices.Equal(row, h.names): // concatenated files repeat the header
			continue
		default:
			e.Line, _ = r.FieldPos(0)
			e.Records, e.Err = h.convert(row, m)
		}
		e.Line += h.line
		if err := visit(e); err != nil {
			return err
		}
	}
}

func (h *header) convert(row []string, m *mapping) ([]Record, error) {
	malformed := len(row) > len(h.names) && !isBlank(row[len(h.names):])
	for _, i := range h.index {
		malformed = malformed || i >= len(row)
	}
	if malformed {
		return nil, fmt.Errorf("the header has %d columns, but the row has %d", len(h.names), len(row))
	}
	return m.convert(func(column string) string {
		if i, ok := h.index[column]; ok {
			return row[i]
		}
		return ""
	})
}

func isBlank(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}
