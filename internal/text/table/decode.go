package table

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// HeadSize is the number of bytes that can be peeked from the reader that Decode returns.
const HeadSize = 64 << 10

// ErrBinary is the error for a file that contains NUL bytes.
var ErrBinary = errors.New("the file is not a text file; save it as UTF-8 CSV")

// Decode returns the text of a file with LF line endings. It decompresses gzip, converts
// UTF-16 to UTF-8, and rejects binary files.
func Decode(src io.Reader) (*bufio.Reader, error) {
	raw := bufio.NewReader(src)
	magic, err := raw.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch src = raw; {
	case string(magic) == "PK\x03\x04", string(magic) == "\xd0\xcf\x11\xe0":
		return nil, errors.New("the file is a spreadsheet or ZIP archive; export it as CSV, or extract it")
	case bytes.HasPrefix(magic, []byte("\x1f\x8b")):
		if src, err = gzip.NewReader(raw); err != nil {
			return nil, err
		}
	}
	text := bufio.NewReaderSize(&newlineReader{r: transform.NewReader(src, unicode.BOMOverride(transform.Nop))}, HeadSize)
	head, err := text.Peek(512)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case bytes.IndexByte(head, 0) >= 0:
		return nil, ErrBinary
	}
	return text, nil
}

// newlineReader converts CR and CRLF line endings to LF.
type newlineReader struct {
	r       io.Reader
	afterCR bool
}

func (r *newlineReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	out := p[:0]
	for _, c := range p[:n] {
		if c == '\r' {
			out = append(out, '\n')
		} else if c != '\n' || !r.afterCR {
			out = append(out, c)
		}
		r.afterCR = c == '\r'
	}
	return len(out), err
}
