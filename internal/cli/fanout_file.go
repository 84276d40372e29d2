package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// maxTitleLines is the number of non-empty lines that may precede the header row.
const maxTitleLines = 20

// recipientFile streams the rows of a CSV or JSON Lines file.
type recipientFile struct {
	name    string
	lines   *lineReader
	columns *columnMap
	// skipped lists the non-empty lines above the header row or the first JSON object.
	skipped []int
	// The remaining fields are set only for CSV. fields has one entry per header.
	separator rune
	headers   []string
	fields    [][]string
}

// recipientRow is an item of "recipients", or the reason why a row cannot be read.
type recipientRow struct {
	line int
	item json.RawMessage
	err  error
}

// openRecipients detects the format of src and reads up to its first recipient.
func openRecipients(name string, src io.Reader, columns *columnMap) (*recipientFile, error) {
	lines, err := newLineReader(src)
	if err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	f := &recipientFile{name: name, lines: lines, columns: columns}
	line, ok := f.nextLine()
	if !ok {
		return nil, cmp.Or(f.err(), fmt.Errorf("%s is empty", name))
	}
	lines.putBack(line)
	switch text := string(bytes.TrimSpace(line)); {
	case text == "{":
		return nil, fmt.Errorf("%s must have one JSON object per line; convert it with: jq -c . FILE", name)
	case text == "[", text[0] == '[' && jsonStart.MatchString(text):
		return nil, fmt.Errorf("%s is a JSON array; convert it to JSON Lines with: jq -c '.[]' FILE", name)
	}
	return f, f.readHeader()
}

// readHeader finds the header row and the separator, or the first line of JSON Lines.
func (f *recipientFile) readHeader() error {
	separators := []rune{',', ';', '\t', '|'}
	// The widest row is most likely the intended header, so its problem is reported.
	problem, widest := fmt.Errorf("%s has no header row", f.name), 0
	for len(f.skipped) <= maxTitleLines {
		line, ok := f.nextLine()
		if !ok {
			break
		}
		if bytes.TrimSpace(line)[0] == '{' {
			f.lines.putBack(line)
			return nil
		}
		if _, declared := separatorLine(line); declared != 0 {
			separators = []rune{declared}
			continue
		}
		for _, separator := range separators {
			headers := trimCells(splitLooseRow(line, separator))
			err := f.columns.checkHeader(headers)
			if err == nil {
				f.separator, f.headers = separator, headers
				for _, header := range headers {
					f.fields = append(f.fields, f.columns.fieldsOf(header))
				}
				return nil
			}
			if len(headers) > widest {
				problem, widest = fmt.Errorf("%s:%d: %w", f.name, f.lines.number, err), len(headers)
			}
		}
		f.skipped = append(f.skipped, f.lines.number)
	}
	return cmp.Or(f.err(), problem)
}

// trimCells removes white space around each cell, and empty cells at the end.
func trimCells(cells []string) []string {
	isBlank := func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' }
	used := 0
	for i := range cells {
		if cells[i] = strings.TrimFunc(cells[i], isBlank); cells[i] != "" {
			used = i + 1
		}
	}
	return cells[:used]
}

// nextLine returns the next line that is not blank.
func (f *recipientFile) nextLine() ([]byte, bool) {
	for {
		if line, ok := f.lines.next(); !ok || len(bytes.TrimSpace(line)) > 0 {
			return line, ok
		}
	}
}

// rows yields the remaining rows. Check err afterwards.
func (f *recipientFile) rows(yield func(recipientRow) bool) {
	parse := f.parseCSV
	if f.headers == nil {
		parse = f.parseJSON
	}
	for line, ok := f.nextLine(); ok; line, ok = f.nextLine() {
		row := recipientRow{line: f.lines.number}
		if row.item, row.err = parse(line); (row.item != nil || row.err != nil) && !yield(row) {
			return
		}
	}
}

// err returns the error that stopped reading, if any.
func (f *recipientFile) err() error {
	if err := f.lines.err(); err != nil {
		return fmt.Errorf("%s:%d: %w", f.name, f.lines.number+1, err)
	}
	return nil
}

var errRowEncoding = errors.New("the row is not UTF-8; save the file as UTF-8")

// parseCSV returns nil for an empty row or a repeated header.
func (f *recipientFile) parseCSV(line []byte) (json.RawMessage, error) {
	cells, err := f.lines.readRow(line, f.separator)
	if cells = trimCells(cells); len(cells) == 0 || slices.Equal(cells, f.headers) {
		return nil, err
	}
	if len(cells) > len(f.headers) {
		return nil, fmt.Errorf("the row has %d values but the header has %d; quote values that contain %q", len(cells), len(f.headers), f.separator)
	}
	b := newRecipientBuilder()
	for i, cell := range cells {
		if f.fields[i] != nil && !utf8.ValidString(cell) {
			return nil, errRowEncoding
		}
		if inner, ok := strings.CutPrefix(cell, `="`); ok { // Excel's marker for text
			cell = strings.TrimSuffix(inner, `"`)
		}
		if err := b.set(f.fields[i], cell); err != nil {
			return nil, err
		}
	}
	return b.encode()
}

// parseJSON accepts the API's format, or a flat object whose names are column headers.
func (f *recipientFile) parseJSON(line []byte) (json.RawMessage, error) {
	if !utf8.Valid(line) {
		return nil, errRowEncoding
	}
	item := jsontext.Value(line)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](item.Format()); ok {
		return nil, fmt.Errorf("invalid JSON: %w", syntax.Err)
	}
	value, err := readValue(item)
	object, ok := value.(map[string]any)
	if !ok {
		return nil, cmp.Or(err, errors.New("expected a JSON object"))
	}
	if _, ok := object["to"].(map[string]any); ok {
		return json.RawMessage(item), nil
	}
	b := newRecipientBuilder()
	if data, ok := object["data"].(map[string]any); ok {
		b.data = data
		delete(object, "data")
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if err := b.set(f.columns.fieldsOf(name), object[name]); err != nil {
			return nil, err
		}
	}
	return b.encode()
}
