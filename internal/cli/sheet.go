package cli

import (
	"bytes"
	"encoding/csv"
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/textfile"
	"github.com/notifier/notifier/strictyaml"
)

// sheet is a parsed CSV file.
type sheet struct {
	rows     []sheetRow
	problems []strictyaml.Problem
}

type sheetRow struct {
	line  int
	cells []string
}

// cell returns the value in a column, or "" if the row is too short.
func (w *sheetRow) cell(column int) string {
	if column >= len(w.cells) {
		return ""
	}
	return w.cells[column]
}

func (w *sheetRow) blank() bool { return strings.Join(w.cells, "") == "" }

func (t *sheet) width() int {
	width := 1
	for _, row := range t.rows {
		width = max(width, len(row.cells))
	}
	return width
}

// decodeText returns the text of a file as UTF-8 with \n at the ends of its lines.
// Excel saves "Unicode text" in UTF-16.
func decodeText(src []byte) ([]byte, error) {
	if bytes.HasPrefix(src, []byte("PK\x03\x04")) || bytes.HasPrefix(src, []byte("\xd0\xcf\x11\xe0")) {
		return nil, errors.New("is a spreadsheet or ZIP archive; export it as CSV, or extract it")
	}
	src = textfile.Unmarked(src)
	if bytes.IndexByte(src, 0) >= 0 {
		return nil, errors.New("is not a text file; save it as UTF-8 CSV")
	}
	src = bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(src, []byte("\r"), []byte("\n")), nil
}

// separatorLine parses Excel's "sep=;" directive. It leaves an empty line in its place to
// preserve line numbers.
func separatorLine(text []byte) (rest []byte, separator rune) {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	said, ok := bytes.CutPrefix(bytes.Trim(line, `"`), []byte("sep="))
	if !ok || len(said) != 1 || said[0] == '"' || said[0] > '~' || said[0] < ' ' && said[0] != '\t' {
		return text, 0
	}
	return text[len(line):], rune(said[0])
}

// readSheet parses text as CSV. After an unbalanced quote, it records a problem and
// resumes at the next line.
func readSheet(file string, text []byte, separator rune) *sheet {
	t := &sheet{}
	for before := 0; ; {
		r := newCSV(text, separator)
		wrong := t.readRows(r, before)
		if wrong == nil {
			return t
		}
		from := startOf(text, wrong.StartLine)
		to := from + len(wholeLine(text[from:]))
		at := before + wrong.StartLine
		var cells []string
		if errors.Is(wrong, csv.ErrBareQuote) || wrong.Line == wrong.StartLine {
			// The stray quote affects only this row, so treat it as part of its cell.
			to = int(r.InputOffset())
			cells = splitLooseRow(text[from:to], separator)
		}
		if cells != nil {
			t.add(at, cells)
		} else {
			t.problems = append(t.problems, strictyaml.Problem{File: file, Line: at, Message: "unbalanced double quote"})
		}
		before += bytes.Count(text[:to], []byte("\n"))
		text = text[to:]
	}
}

// splitLooseRow splits a row whose quotes are not valid CSV, as in `"Lee, Ann" <a@b>` or
// `"ann..b"@example.com`. It returns nil if the row cannot be parsed.
func splitLooseRow(row []byte, separator rune) []string {
	if bytes.Count(row, []byte(`"`))%2 == 1 {
		lazy := newCSV(row, separator)
		lazy.LazyQuotes = true
		rows, _ := lazy.ReadAll() // nil after an error
		return slices.Concat(rows...)
	}
	cells := splitUnquoted(string(row), string(separator))
	for i, cell := range cells {
		if cell = strings.TrimSpace(cell); len(cell) > 1 && cell[0] == '"' && cell[len(cell)-1] == '"' {
			cells[i] = strings.ReplaceAll(cell[1:len(cell)-1], `""`, `"`)
		}
	}
	return cells
}

// splitUnquoted splits s at each of the ASCII separators that is outside double quotes.
func splitUnquoted(s, separators string) (parts []string) {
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

func newCSV(text []byte, separator rune) *csv.Reader {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma, r.FieldsPerRecord = separator, -1
	r.TrimLeadingSpace = separator != '\t' // trimming tabs would drop empty cells
	return r
}

// readRows adds rows until EOF or a parse error. before is the number of lines that
// precede r's input.
func (t *sheet) readRows(r *csv.Reader, before int) (wrong *csv.ParseError) {
	for {
		cells, err := r.Read()
		if err != nil {
			errors.As(err, &wrong) // r reads from memory, so any other error is EOF
			return wrong
		}
		line, _ := r.FieldPos(0)
		t.add(before+line, cells)
	}
}

// startOf returns the byte offset of a line, counting lines from 1.
func startOf(text []byte, line int) (at int) {
	for ; line > 1; line-- {
		at += len(wholeLine(text[at:]))
	}
	return at
}

// wholeLine returns the first line of text, including its newline.
func wholeLine(text []byte) []byte {
	if i := bytes.IndexByte(text, '\n'); i >= 0 {
		return text[:i+1]
	}
	return text
}

func (t *sheet) add(line int, cells []string) {
	for i, cell := range cells {
		cells[i] = cleanCell(cell)
	}
	t.rows = append(t.rows, sheetRow{line, cells})
}

// cleanCell strips surrounding white space, spreadsheet text markers (="…" and a leading
// apostrophe) and an email display name.
func cleanCell(s string) string {
	s = strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	if inner, ok := strings.CutPrefix(s, `="`); ok {
		s = strings.TrimSuffix(inner, `"`)
	}
	if strings.HasPrefix(s, "'+") {
		s = s[1:]
	}
	if from := strings.LastIndexByte(s, '<'); from >= 0 && strings.HasSuffix(s, ">") {
		// Keep a "name" that contains another address, so that the address is not lost.
		name, address := s[:from], s[from+1:len(s)-1]
		isOther := func(found string) bool { return notifier.Folded(found) != notifier.Folded(address) }
		if !strings.Contains(name, ">") && !slices.ContainsFunc(embeddedEmail.FindAllString(name, -1), isOther) {
			return address
		}
	}
	return s
}
