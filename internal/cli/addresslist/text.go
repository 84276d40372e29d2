package addresslist

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/notifier/notifier/internal/text/table"
)

// text is the decoded content of an import file. Each pass reads the file again, so that it is never in memory.
type text struct {
	file string
	src  io.ReaderAt
	// head is the start of the text, and separators holds those of table.Separators that occur anywhere.
	head       []byte
	separators string
	// err is the first error of any pass. That pass ended early, so its result must be discarded.
	err error
}

// scanText checks that all of src is readable text.
func scanText(file string, src io.ReaderAt) (*text, error) {
	t := &text{file: file, src: src}
	pass := t.open()
	chunk := make([]byte, table.HeadSize)
	for {
		n, err := io.ReadFull(pass, chunk)
		if t.head == nil {
			t.head = bytes.Clone(chunk[:n])
		}
		for _, separator := range table.Separators {
			if !strings.ContainsRune(t.separators, separator) && bytes.ContainsRune(chunk[:n], separator) {
				t.separators += string(separator)
			}
		}
		if bytes.IndexByte(chunk[:n], 0) >= 0 {
			t.fail(table.ErrBinary)
		}
		if err != nil || t.err != nil {
			return t, t.err
		}
	}
}

func (t *text) fail(err error) {
	if t.err == nil {
		t.err = fmt.Errorf("%s: %w", t.file, err)
	}
}

// open starts a pass, which records its errors in t.err.
func (t *text) open() io.Reader {
	decoded, err := table.Decode(bufio.NewReaderSize(io.NewSectionReader(t.src, 0, math.MaxInt64), table.HeadSize))
	if err != nil {
		t.fail(err)
		return strings.NewReader("")
	}
	return pass{t, decoded}
}

type pass struct {
	text    *text
	decoded io.Reader
}

func (p pass) Read(b []byte) (int, error) {
	n, err := p.decoded.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		p.text.fail(err)
	}
	return n, err
}
