package email

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/textproto"
	"strings"
	"testing"
)

type readerConn struct {
	net.Conn
	io.Reader
}

func (s readerConn) Read(b []byte) (int, error)  { return s.Reader.Read(b) }
func (s readerConn) Write(b []byte) (int, error) { return len(b), nil }

func TestLines(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		said string
		code int // 0 if there is no valid reply
		text string
	}{
		{"250\r\n", 250, ""},
		{"250\n", 250, ""},
		{"250 \r\n", 250, ""},
		{"250 Ok\r\n", 250, "Ok"},
		{"250-\r\n250\r\n", 250, "\n"},
		{"250-a\r\n250-b\r\n250\r\n", 250, "a\nb\n"},
		{"250-a\n250\n", 250, "a\n"},
		{"550 5.1.1\r\n", 550, "5.1.1 "},
		{"550-5.1.1\r\n550 5.1.1 No\r\n", 550, "5.1.1 \n5.1.1 No"},
		{"334\r\n", 334, ""},
		// A reply that is cut off after its code is still valid.
		{"250", 250, ""},
		{"25", 0, ""},
		{"25\r\n", 0, ""},
		{"2500\r\n", 0, ""},
		{"250Ok\r\n", 0, ""},
		{"Ok\r\n", 0, ""},
		{"\r\n", 0, ""},
		{"250-a\r\n", 0, ""},
		{"", 0, ""},
	} {
		l := newLines(readerConn{Reader: strings.NewReader(tt.said)}, "")
		l.pending = "NOOP"
		r := textproto.NewReader(bufio.NewReader(l))
		code, text, err := r.ReadResponse(0)
		if code != tt.code && tt.code != 0 || text != tt.text && tt.code != 0 || (err == nil) != (tt.code != 0) {
			t.Errorf("%q: got %d %q, %v; want %d %q", tt.said, code, text, err, tt.code, tt.text)
		}
	}
}

type repeatReader string

func (d repeatReader) Read(b []byte) (int, error) { return copy(b, d), nil }

func TestLines_Endless(t *testing.T) {
	t.Parallel()
	for _, said := range []repeatReader{"250-a\r\n", "\n", "a"} {
		r := textproto.NewReader(bufio.NewReader(newLines(readerConn{Reader: said}, "")))
		if _, _, err := r.ReadResponse(0); err == nil {
			t.Errorf("%q for ever: got a reply", said)
		}
	}
	// The size limit applies to each reply, not to the connection.
	l := newLines(readerConn{Reader: repeatReader("250 Ok\r\n")}, "")
	l.pending = ""
	r := textproto.NewReader(bufio.NewReader(l))
	for range 2 * maxReply / len("250 Ok\r\n") {
		if _, err := l.Write([]byte("NOOP\r\n")); err != nil {
			t.Fatal(err)
		}
		if _, _, err := r.ReadResponse(250); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := io.Copy(io.Discard, l); !errors.Is(err, errReplyTooLong) {
		t.Errorf("got %v, want %v", err, errReplyTooLong)
	}
}
