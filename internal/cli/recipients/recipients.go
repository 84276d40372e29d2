// Package recipients streams the rows of a CSV or JSON Lines file as the recipients of a fan-out.
package recipients

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier/internal/text/table"
)

// File is an open file of recipients.
type File struct {
	Name string
	// Titles lists the non-blank lines above the header row or the first JSON object.
	Titles []int

	table   *table.Reader
	columns *Columns
	// fields lists the fields that each CSV column fills.
	fields [][]string
}

// Row is an item of "recipients", or the reason why a row cannot be read.
type Row struct {
	Line int
	Item json.RawMessage
	Err  error
}

// jsonArray matches the first line of a JSON array, but not a CSV title such as "[May]".
var jsonArray = regexp.MustCompile(`^\[\s*($|["{\[\]])`)

// Open detects the format of src and reads up to its first recipient.
func Open(name string, src io.Reader, columns *Columns) (*File, error) {
	text, err := table.Decode(src)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	f := &File{Name: name, table: table.NewReader(text), columns: columns}
	line, ok := f.table.NextLine()
	if !ok {
		return nil, cmp.Or(f.Err(), fmt.Errorf("%s is empty", name))
	}
	f.table.Unread(line)
	switch line = strings.TrimSpace(line); {
	case line == "{":
		return nil, fmt.Errorf("%s must have one JSON object per line; convert it with: jq -c . FILE", name)
	case jsonArray.MatchString(line):
		return nil, fmt.Errorf("%s is a JSON array; convert it to JSON Lines with: jq -c '.[]' FILE", name)
	case line[0] == '{':
		return f, nil
	}
	return f, f.readHeader()
}

// readHeader finds the header row or, failing that, the first line of JSON Lines.
func (f *File) readHeader() (err error) {
	f.Titles, err = f.table.FindHeader(f.columns.checkHeader)
	for _, header := range f.table.Header {
		f.fields = append(f.fields, f.columns.fieldsOf(header))
	}
	noHeader, ok := errors.AsType[*table.HeaderError](err)
	if !ok {
		return cmp.Or(f.Err(), err)
	}
	for line, ok := f.table.NextLine(); ok && len(f.Titles) <= table.MaxTitleLines; line, ok = f.table.NextLine() {
		if strings.TrimSpace(line)[0] == '{' {
			f.table.Unread(line)
			return nil
		}
		f.Titles = append(f.Titles, f.table.Line())
	}
	return fmt.Errorf("%s:%d: %w", f.Name, noHeader.Line, err)
}

// IsCSV reports whether the file is CSV rather than JSON Lines.
func (f *File) IsCSV() bool { return f.table.Header != nil }

// Rows yields the remaining rows. Check Err afterwards.
func (f *File) Rows(yield func(Row) bool) {
	if f.IsCSV() {
		f.table.Rows(func(r table.Row) bool {
			item, err := f.parseCSV(&r)
			return yield(Row{r.Line, item, err})
		})
		return
	}
	for line, ok := f.table.NextLine(); ok; line, ok = f.table.NextLine() {
		if item, err := f.parseJSON(line); !yield(Row{f.table.Line(), item, err}) {
			return
		}
	}
}

// Err returns the error that stopped reading, if any.
func (f *File) Err() error {
	if err := f.table.Err(); err != nil {
		return fmt.Errorf("%s:%d: %w", f.Name, f.table.Line()+1, err)
	}
	return nil
}

var errRowEncoding = errors.New("the row is not UTF-8; save the file as UTF-8")

func (f *File) parseCSV(row *table.Row) (json.RawMessage, error) {
	cells := row.Filled()
	switch {
	case row.Err != nil:
		return nil, row.Err
	case len(cells) > len(f.fields):
		return nil, fmt.Errorf("the row has %d values but the header has %d; quote values that contain %q", len(cells), len(f.fields), f.table.Separator)
	}
	b := newRecipientBuilder()
	for i, cell := range cells {
		if f.fields[i] != nil && !utf8.ValidString(cell) {
			return nil, errRowEncoding
		}
		if err := b.set(f.fields[i], cell); err != nil {
			return nil, err
		}
	}
	return b.encode()
}

// parseJSON accepts the API's format, or a flat object whose names are column headers.
func (f *File) parseJSON(line string) (json.RawMessage, error) {
	if !utf8.ValidString(line) {
		return nil, errRowEncoding
	}
	item := jsontext.Value(line)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](item.Format()); ok {
		return nil, fmt.Errorf("invalid JSON: %w", syntax.Err)
	}
	var object map[string]any
	d := json.NewDecoder(strings.NewReader(line))
	if d.UseNumber(); d.Decode(&object) != nil || object == nil {
		return nil, errors.New("expected a JSON object")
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
