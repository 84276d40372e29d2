package recipients

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"

	"github.com/notifier/notifier/internal/text/table"
)

// ErrEncoding is the error of a row that is not UTF-8. It concerns the whole file, because other rows can be valid
// UTF-8 by chance, and would be sent garbled.
var ErrEncoding = errors.New("the file is not UTF-8; save it as UTF-8 (in Excel, as CSV UTF-8)")

// CheckEncoding streams all of src, and returns ErrEncoding with the first invalid line, if there is one. It leaves
// other errors to Open and File.Err.
func CheckEncoding(name string, src io.Reader) error {
	line := lineCounter(1)
	text, err := table.Decode(src)
	if err == nil {
		_, err = io.Copy(&line, transform.NewReader(text, encoding.UTF8Validator))
	}
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		return fmt.Errorf("%s:%d: %w", name, line, ErrEncoding)
	}
	return nil
}

// lineCounter counts the line breaks that are written to it.
type lineCounter int

// Write implements io.Writer.
func (n *lineCounter) Write(p []byte) (int, error) {
	*n += lineCounter(bytes.Count(p, []byte("\n")))
	return len(p), nil
}
