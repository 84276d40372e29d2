// Package table streams the rows of CSV files as spreadsheets, databases and providers export
// them. Unlike encoding/csv, it finds the header and the separator, tolerates stray quotes,
// and continues at the next line after a damaged row.
package table

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const (
	// Separators are the separators that are tried, in order, unless a file declares one.
	Separators = ",;\t|"
	// MaxTitleLines is the number of non-blank lines that may precede the header row.
	MaxTitleLines = 20
	// maxLineBytes limits the memory used by a file without line breaks.
	maxLineBytes = 8 << 20
	// maxRowBytes limits the search for a closing quote.
	maxRowBytes = 256 << 10
)

// Reader reads the lines or rows of text that Decode returned.
type Reader struct {
	// Separator must be set before rows are read, either directly or by FindHeader.
	Separator rune
	// Header is the row that FindHeader found, without empty cells at its end.
	Header []string

	scanner *bufio.Scanner
	// line is the number of the last line read, and unread holds the lines that were put back.
	line   int
	unread []string
	parser parser
}

// Row is a row of cells without surrounding white space, or the reason why it is unreadable.
type Row struct {
	// Line is the line on which the row starts.
	Line  int
	Cells []string
	Err   error
}

// Cell returns the value in a column, or "" if the row is too short.
func (r *Row) Cell(column int) string {
	if column >= len(r.Cells) {
		return ""
	}
	return r.Cells[column]
}

// Filled returns the cells up to the last one that is not empty.
func (r *Row) Filled() []string {
	n := len(r.Cells)
	for n > 0 && r.Cells[n-1] == "" {
		n--
	}
	return r.Cells[:n]
}

// NewReader returns a Reader for text with LF line endings.
func NewReader(text io.Reader) *Reader {
	scanner := bufio.NewScanner(text)
	scanner.Buffer(nil, maxLineBytes)
	scanner.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		// After a read error, the last line may be incomplete.
		n, line, err := bufio.ScanLines(data, atEOF && scanner.Err() == nil)
		return n, bytes.TrimPrefix(line, []byte("\ufeff")), err // each concatenated file has a byte-order mark
	})
	return &Reader{scanner: scanner}
}

// Line returns the number of the last line read, counting from 1.
func (r *Reader) Line() int { return r.line }

// Err returns the error that stopped reading at line Line()+1, if any.
func (r *Reader) Err() error {
	if errors.Is(r.scanner.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("the line is longer than %d bytes; put each record on its own line", maxLineBytes)
	}
	return r.scanner.Err()
}

// NextLine returns the next line that is not blank, or false at the end or after an error.
func (r *Reader) NextLine() (string, bool) {
	for {
		if line, ok := r.readLine(); !ok || strings.TrimSpace(line) != "" {
			return line, ok
		}
	}
}

// Unread puts back the lines that were read last, so that they are read again.
func (r *Reader) Unread(lines ...string) {
	r.unread, r.line = slices.Concat(lines, r.unread), r.line-len(lines)
}

func (r *Reader) readLine() (line string, ok bool) {
	switch {
	case len(r.unread) > 0:
		line, r.unread = r.unread[0], r.unread[1:]
	case r.scanner.Scan():
		line = r.scanner.Text()
	default:
		return "", false
	}
	r.line++
	return line, true
}

// DeclaredSeparator returns the separator in Excel's "sep=;" line, or 0 for any other line.
func DeclaredSeparator(line string) rune {
	s, ok := strings.CutPrefix(strings.Trim(line, `"`), "sep=")
	if !ok || len(s) != 1 || s[0] == '"' || s[0] > '~' || s[0] < ' ' && s[0] != '\t' {
		return 0
	}
	return rune(s[0])
}

// HeaderError describes the row that came closest to being the header.
type HeaderError struct {
	Line int
	Err  error
}

func (e *HeaderError) Error() string { return e.Err.Error() }

// FindHeader reads lines until check accepts one, split at any of the separators, and sets Header and Separator. It
// returns the line numbers of the titles above the header. If there is no header, it puts the lines back and returns a
// *HeaderError for the widest row.
func (r *Reader) FindHeader(check func(header []string) error) (titles []int, err error) {
	separators, widest := Separators, 0
	failure := &HeaderError{Line: 1, Err: errors.New("no header row")}
	var read []string
	for len(titles) <= MaxTitleLines {
		line, ok := r.readLine()
		if !ok {
			break
		}
		if read = append(read, line); strings.TrimSpace(line) == "" {
			continue
		}
		if declared := DeclaredSeparator(line); declared != 0 {
			separators = string(declared)
			continue
		}
		for _, separator := range separators {
			row := Row{Cells: cleanCells(r.parser.splitLoosely(line, separator))}
			err := check(row.Filled())
			if err == nil {
				r.Separator, r.Header = separator, row.Filled()
				return titles, nil
			}
			if width := len(row.Filled()); width > widest {
				failure, widest = &HeaderError{r.line, err}, width
			}
		}
		titles = append(titles, r.line)
	}
	r.Unread(read...)
	return nil, cmp.Or[error](r.Err(), failure)
}

// Rows yields the remaining rows. It skips empty rows, and the header that each concatenated
// file repeats. Check Err afterwards.
func (r *Reader) Rows(yield func(Row) bool) {
	for line, ok := r.NextLine(); ok; line, ok = r.NextLine() {
		row := Row{Line: r.line}
		row.Cells, row.Err = r.readRow(line)
		cleanCells(row.Cells)
		skip := row.Err == nil && (len(row.Filled()) == 0 || slices.Equal(row.Filled(), r.Header))
		if !skip && !yield(row) {
			return
		}
	}
}
