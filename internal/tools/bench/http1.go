package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/notifier/notifier/internal/text/phrase"
)

// The load generator implements HTTP/1.1 itself. The net/http client would use several times the
// CPU, on the same cores as the measured servers.

// post sends c.body with the given header lines, each ending in \r\n. Any status but 202 is an
// error. keep reports whether the connection can be reused.
func (c *conn) post(path, lines string, header ...string) (keep bool, err error) {
	b := append(c.out[:0], "POST "...)
	b = append(append(b, c.to.path...), path...)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), c.to.host...)
	b = append(append(b, "\r\n"...), lines...)
	for i := 0; i+1 < len(header); i += 2 {
		b = append(append(append(append(b, header[i]...), ": "...), header[i+1]...), "\r\n"...)
	}
	b = strconv.AppendInt(append(b, "Content-Length: "...), int64(len(c.body)), 10)
	c.out = append(append(b, "\r\n\r\n"...), c.body...)
	if err := c.extendDeadline(time.Now()); err != nil {
		return false, err
	}
	if _, err := c.Write(c.out); err != nil {
		return false, err
	}
	return c.readResponse()
}

// extendDeadline moves the I/O deadline at most once a second. A deadline per request would update
// the runtime's timers twice per request.
func (c *conn) extendDeadline(now time.Time) error {
	if c.expires.Sub(now) > timeout {
		return nil
	}
	c.expires = now.Add(timeout + time.Second)
	return c.SetDeadline(c.expires)
}

func (c *conn) readResponse() (keep bool, err error) {
	if _, err := c.in.Peek(1); err != nil {
		return false, err
	}
	came, _ := c.in.Peek(c.in.Buffered()) // cannot fail for buffered bytes
	if n := acceptedLength(came); n > 0 {
		_, err := c.in.Discard(n)
		return true, err
	}
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	switch {
	case err != nil:
		return false, err
	case resp.StatusCode != http.StatusAccepted:
		return false, &statusError{resp.Status, string(text)}
	}
	return !resp.Close && len(text) < maxResponse, nil
}

// maxResponse limits the size of a response body.
const maxResponse = 1 << 20

// statusError is a response other than 202.
type statusError struct{ status, text string }

func (r *statusError) Error() string {
	return fmt.Sprintf("returned %s: %s", r.status, phrase.Printable(r.text))
}

// acceptedLength returns the length of the 202 response at the start of b. It returns 0 unless that
// response is complete, has a Content-Length and keeps the connection open.
func acceptedLength(b []byte) int {
	line, rest, _ := bytes.Cut(b, crlf)
	if !bytes.HasPrefix(line, []byte("HTTP/1.1 202 ")) {
		return 0
	}
	length := -1
	for {
		line, after, whole := bytes.Cut(rest, crlf)
		if !whole {
			return 0
		}
		rest = after
		if len(line) == 0 {
			break
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch {
		case bytes.EqualFold(name, []byte("Content-Length")):
			n, err := strconv.Atoi(string(bytes.TrimSpace(value)))
			if err != nil {
				return 0
			}
			length = n
		case bytes.EqualFold(name, []byte("Connection")), bytes.EqualFold(name, []byte("Transfer-Encoding")):
			return 0
		}
	}
	if length < 0 || length > len(rest) {
		return 0
	}
	return len(b) - len(rest) + length
}

var crlf = []byte("\r\n")
