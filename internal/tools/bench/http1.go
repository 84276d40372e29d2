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

// The loader writes and reads HTTP/1.1 by itself: net/http's client would take several
// times the processor, on the cores that the measured servers run on.

// post makes a request with what is in c.body, and header lines that each end in
// \r\n. Any answer but 202 is an error. The connection can be used again if keep says so.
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
	if err := c.extend(time.Now()); err != nil {
		return false, err
	}
	if _, err := c.Write(c.out); err != nil {
		return false, err
	}
	return c.answer()
}

// extend gives a request its time, to the second: a deadline for each would change the
// runtime's timers twice a request.
func (c *conn) extend(now time.Time) error {
	if c.expires.Sub(now) > timeout {
		return nil
	}
	c.expires = now.Add(timeout + time.Second)
	return c.SetDeadline(c.expires)
}

// answer reads an answer to its end.
func (c *conn) answer() (keep bool, err error) {
	if _, err := c.in.Peek(1); err != nil {
		return false, err
	}
	came, _ := c.in.Peek(c.in.Buffered()) // there are as many
	if n := accepted(came); n > 0 {
		_, err := c.in.Discard(n)
		return true, err
	}
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	switch {
	case err != nil:
		return false, err
	case resp.StatusCode != http.StatusAccepted:
		return false, &refused{resp.Status, string(text)}
	}
	return !resp.Close && len(text) < maxAnswer, nil
}

// maxAnswer is more than any answer has that somebody wants to read.
const maxAnswer = 1 << 20

// refused is an answer that is no 202.
type refused struct{ status, text string }

func (r *refused) Error() string {
	return fmt.Sprintf("returned %s: %s", r.status, phrase.Printable(r.text))
}

// accepted is the length of the 202 at the start of b; 0: b starts with something else,
// with a 202 that ends the connection or gives no length, or with a part of one.
func accepted(b []byte) int {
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
