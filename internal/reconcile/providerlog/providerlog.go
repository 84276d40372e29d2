// Package providerlog reads a provider's records of the messages that it received. It
// streams its input, so a log can be larger than memory.
package providerlog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/notifier/notifier"
)

// A Record is one event of a message. A message can have any number of records. At least
// one of Delivery and Message is set.
type Record struct {
	Delivery notifier.DeliveryID
	// Message is the provider's message ID.
	Message string
	// Copy distinguishes messages that have the same ID or none.
	Copy string
	At   time.Time
	// Failed is true if the provider accepted the message but could not deliver it.
	Failed bool
}

// An Entry is one CSV row or JSON object. It has neither records nor an error if it does
// not describe an outgoing message, as with an inbound SMS.
type Entry struct {
	Line    int
	Records []Record
	// Err explains why all or part of the entry is unreadable.
	Err error
}

// headSize is the number of bytes that are inspected to detect a file's layout.
const headSize = 64 << 10

// Read calls visit for each entry of a CSV or JSON file, which may be compressed with gzip.
// It continues after an unreadable entry. If f has neither a name nor columns, Read detects
// the format and sets f.Name.
func (f *Format) Read(r io.Reader, visit func(Entry) error) error {
	text, err := decode(r)
	if err != nil {
		return err
	}
	head, err := text.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	start := bytes.TrimSpace(head)
	switch {
	case len(start) == 0:
		return nil
	case bytes.IndexByte(head[:min(len(head), 64)], 0) >= 0:
		return errors.New("not a text file; export it as CSV or JSON Lines")
	}
	if err := f.detect(head); err != nil {
		return err
	}
	isJSON := start[0] == '{' || start[0] == '[' || bytes.Contains(head, []byte("\n{\""))
	if m := f.mapping(); m != nil {
		if h, err := findHeader(head, m); err == nil {
			return readCSV(text, h, m, visit)
		} else if !isJSON {
			return err
		}
	}
	return readJSON(text, f.jsonParser(), visit)
}

// decode decompresses r and converts UTF-16 and bare carriage returns.
func decode(r io.Reader) (*bufio.Reader, error) {
	raw := bufio.NewReaderSize(r, headSize)
	magic, err := raw.Peek(2)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	r = raw
	if string(magic) == "\x1f\x8b" {
		if r, err = gzip.NewReader(raw); err != nil {
			return nil, err
		}
	}
	r = transform.NewReader(r, unicode.BOMOverride(transform.Nop))
	return bufio.NewReaderSize(&newlineReader{r: r}, headSize), nil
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
