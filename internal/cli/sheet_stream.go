package cli

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	// maxLineBytes limits the memory used by a file without line breaks.
	maxLineBytes = 8 << 20
	// maxRowBytes is how far a closing quote is searched for.
	maxRowBytes = 256 << 10
)

// lineReader is the streaming counterpart of decodeText and readSheet.
type lineReader struct {
	scanner *bufio.Scanner
	// number is the number of the last line returned.
	number int
	// ahead holds the lines that were put back.
	ahead [][]byte
}

func newLineReader(src io.Reader) (*lineReader, error) {
	const bom = "\ufeff"
	in := bufio.NewReader(src)
	head, err := in.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	if _, err := decodeText(head); err != nil {
		return nil, err
	}
	scanner := bufio.NewScanner(transform.NewReader(in, unicode.BOMOverride(transform.Nop)))
	scanner.Buffer(nil, maxLineBytes)
	scanner.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		// After a read error, the last line may be incomplete.
		n, line := cutLine(data, atEOF && scanner.Err() == nil)
		return n, bytes.TrimPrefix(line, []byte(bom)), nil // concatenated files have several marks
	})
	return &lineReader{scanner: scanner}, nil
}

// cutLine returns the first line of data, which may end in LF, CRLF or CR, and the number
// of bytes consumed. It consumes nothing if the line may continue.
func cutLine(data []byte, atEOF bool) (int, []byte) {
	switch i := bytes.IndexAny(data, "\r\n"); {
	case i < 0 && atEOF && len(data) > 0:
		return len(data), data
	case i < 0, data[i] == '\r' && i+1 == len(data) && !atEOF:
		return 0, nil
	case bytes.HasPrefix(data[i:], []byte("\r\n")):
		return i + 2, data[:i]
	default:
		return i + 1, data[:i]
	}
}

// next returns the next line, or false at the end of the input or after an error.
func (r *lineReader) next() (line []byte, ok bool) {
	switch {
	case len(r.ahead) > 0:
		line, r.ahead = r.ahead[0], r.ahead[1:]
	case r.scanner.Scan():
		line = bytes.Clone(r.scanner.Bytes())
	default:
		return nil, false
	}
	r.number++
	return line, true
}

func (r *lineReader) putBack(lines ...[]byte) {
	r.ahead, r.number = slices.Concat(lines, r.ahead), r.number-len(lines)
}

func (r *lineReader) err() error {
	if errors.Is(r.scanner.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("the line is longer than %d bytes; put each recipient on its own line", maxLineBytes)
	}
	return r.scanner.Err()
}

// readRow parses the CSV row that starts with line. If a quote is never closed, only that
// line is consumed.
func (r *lineReader) readRow(line []byte, separator rune) ([]string, error) {
	cells, err := newCSV(line, separator).Read()
	quotes := bytes.Count(line, []byte(`"`))
	switch {
	case err == nil:
		return cells, nil
	case quotes%2 == 0 || errors.Is(err, csv.ErrBareQuote):
		if cells = splitLooseRow(line, separator); cells != nil {
			return cells, nil
		}
	}
	lines := [][]byte{line}
	for size := len(line); quotes%2 == 1 && size < maxRowBytes; {
		more, ok := r.next()
		if !ok {
			break
		}
		lines, size, quotes = append(lines, more), size+len(more)+1, quotes+bytes.Count(more, []byte(`"`))
	}
	if cells, err = newCSV(bytes.Join(lines, []byte("\n")), separator).Read(); err != nil {
		r.putBack(lines[1:]...)
		return nil, errors.New("unbalanced double quote")
	}
	return cells, nil
}
