package email

import (
	"bufio"
	"bytes"
	"errors"
	"net"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// maxReply limits the size of the reply to one command. It allows more than 100 lines
	// of the maximum length (RFC 5321 section 4.5.3.1.5).
	maxReply = 64 << 10
	// lineBuffer exceeds go-smtp's line limit, so that go-smtp sees and rejects overlong lines.
	lineBuffer = 4 << 10
)

var errReplyTooLong = errors.New("SMTP reply exceeds 64 KiB")

// codesAlone matches an SMTP reply line that has status codes but no text, such as
// "250" or "250 2.0.0" (RFC 3463).
var codesAlone = lazyregexp.New(`^[2-5][0-9]{2}(?:[ -][245]\.[0-9]{1,3}\.[0-9]{1,3})?$`)

// coded matches a line that starts with a reply code.
var coded = lazyregexp.New(`^[2-5][0-9]{2}[ -]`)

// successCodes maps each SMTP command to the success code that go-smtp expects. A
// reply with the same first digit is rewritten to that code, for example 251 to 250.
// RFC 5321 section 4.2 requires clients to interpret unknown codes by their first
// digit.
var successCodes = map[string]string{
	newConnection: "220", "EHLO": "250", "HELO": "250", "STARTTLS": "220", "AUTH": "235", "MAIL": "250", "RCPT": "250", "DATA": "354",
}

// An SMTP server replies to two events that are not commands: a new connection, and
// the "." line that ends a message. These names let the events be tracked like
// commands.
const (
	newConnection = "connection"
	finalDot      = "."
)

// lines wraps a connection and normalizes valid replies that go-smtp would misparse. It
// adds the space after a bare code such as "250" (RFC 5321 section 4.2), rewrites unusual
// success codes, and converts EHLO keywords to upper case.
type lines struct {
	net.Conn
	in *bufio.Reader
	// rest is the unread part of the current line.
	rest []byte
	// size counts the bytes received since the last write.
	size int
	// pending is the command that awaits a reply, if any.
	pending string
	// begun is the status code of the multiline SMTP reply that is being read. It is empty between replies.
	begun string
	// greeting is the last line of the server's greeting. It is empty after STARTTLS.
	greeting string
}

// newLines wraps conn. If greeting is not empty, it is read in place of the server's greeting.
func newLines(conn net.Conn, greeting string) *lines {
	l := &lines{Conn: conn, in: bufio.NewReaderSize(conn, lineBuffer), rest: []byte(greeting)}
	if greeting == "" {
		l.pending = newConnection
	}
	return l
}

// Write sends b, records the pending command and resets the reply size.
func (l *lines) Write(b []byte) (int, error) {
	l.size = 0
	if l.pending == "" {
		verb, _, _ := bytes.Cut(bytes.TrimRight(b, crlf), []byte(" "))
		l.pending = string(verb)
	}
	return l.Conn.Write(b)
}

func (l *lines) Read(b []byte) (int, error) {
	if len(l.rest) == 0 {
		// If the read fails mid-line, return the partial line now. The next Read returns the error.
		line, err := l.in.ReadSlice('\n')
		if len(line) == 0 {
			if l.pending != finalDot || l.begun == "" {
				return 0, err
			}
			// The connection failed during the server's multiline reply to the complete email. All
			// lines of a reply have the same status code, so finish the reply with the code
			// already received.
			line = []byte(l.begun)
		}
		if l.size += len(line); l.size > maxReply {
			return 0, errReplyTooLong
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			line = []byte(string(line) + crlf)
		}
		l.rest = l.normalizeReply(line)
	}
	n := copy(b, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}

// normalizeReply rewrites a reply line for go-smtp and updates the pending command.
func (l *lines) normalizeReply(line []byte) []byte {
	if codes := bytes.TrimRight(line, crlf); codesAlone.Match(codes) {
		line = []byte(string(codes) + " " + crlf)
	}
	if !coded.Match(line) {
		return line
	}
	code, pending := string(line[:3]), l.pending
	l.begun = ""
	switch {
	case line[3] == '-':
		l.begun = code
	case code[0] != '3':
		l.pending = ""
	case pending == "DATA":
		l.pending = finalDot
	}
	if known := successCodes[pending]; known != "" && known[0] == code[0] {
		line = []byte(known + string(line[3:]))
	}
	if pending == newConnection {
		l.greeting = string(line)
	}
	if pending == "EHLO" {
		line = bytes.ToUpper(line)
	}
	return line
}
