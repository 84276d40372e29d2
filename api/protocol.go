package api

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

// Listen returns a listener whose connections answer in this API's form also
// where a request does not get as far as a handler: net/http refuses what is no
// HTTP, or has too much of it, in a line of plain text.
func Listen(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn{c}, nil
}

// conn replaces what net/http writes by itself. That is one write, and begins as
// no answer of a handler does.
type conn struct{ net.Conn }

// CloseWrite lets net/http have the peer read the answer before the end.
func (c conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Read reads what the peer says. One that speaks plain HTTP where TLS is spoken is
// told so: it would see nothing but the end of the connection.
func (c conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if other, ok := errors.AsType[tls.RecordHeaderError](err); ok && other.Conn != nil && plainHTTP(other.RecordHeader) {
		_, _ = other.Conn.Write(closing(http.StatusBadRequest, &notifier.Error{Code: notifier.CodeInvalid, Message: "this port requires HTTPS; use an https:// URL"}))
	}
	return n, err
}

// plainHTTP reports whether the first bytes of a connection are a method.
func plainHTTP(b [5]byte) bool {
	return slices.Contains([]string{"GET /", "HEAD ", "POST ", "DELET", "PUT /", "OPTIO"}, string(b[:]))
}

// Write writes b, or a problem document in its place.
func (c conn) Write(b []byte) (int, error) {
	own := ownAnswer(b)
	if own == nil {
		return c.Conn.Write(b)
	}
	if _, err := c.Conn.Write(own); err != nil {
		return 0, err
	}
	return len(b), nil
}

const (
	plainHead = "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"
	version   = "HTTP/1.1 "
)

// ownAnswer is our form of an answer of net/http's own; nil: it is none.
func ownAnswer(b []byte) []byte {
	if !bytes.HasPrefix(b, []byte(version)) || len(b) < len(version)+3 {
		return nil
	}
	status, err := strconv.Atoi(string(b[len(version) : len(version)+3]))
	if err != nil || status < http.StatusBadRequest {
		return nil
	}
	line, said, plain := strings.Cut(string(b), plainHead)
	expectation := status == http.StatusExpectationFailed && bytes.Contains(b, []byte("\r\nConnection: close\r\n"))
	if (!plain || strings.Contains(line, "\r\n")) && !expectation {
		return nil
	}
	return closing(status, protocolError(status, said))
}

// closing is an answer that ends its connection, as it goes over the wire.
func closing(status int, e *notifier.Error) []byte {
	body := problemDocument(status, e)
	return fmt.Appendf(nil, "%s%d %s\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n%s",
		version, status, http.StatusText(status), len(body), body)
}

// protocolError says what was wrong with a request, and what is allowed. said is
// net/http's own word: a status, and sometimes a colon and a cause.
func protocolError(status int, said string) *notifier.Error {
	e := &notifier.Error{Code: notifier.CodeInvalid}
	_, cause, _ := strings.Cut(said, ": ")
	switch status {
	case http.StatusRequestHeaderFieldsTooLarge:
		e.Code = notifier.CodeRequestTooLarge
		e.Message = fmt.Sprintf("the request line and headers must total at most %d bytes", maxHeaderBytes)
		e.Details = map[string]any{"limit": maxHeaderBytes}
	case http.StatusExpectationFailed:
		e.Field, e.Message = "Expect", "only 100-continue is supported"
	case http.StatusNotImplemented:
		e.Field, e.Message = "Transfer-Encoding", "unsupported transfer encoding; use Content-Length or chunked encoding"
	case http.StatusHTTPVersionNotSupported:
		e.Message = "unsupported HTTP version; use HTTP/1.1 or HTTP/1.0"
	default:
		e.Message = "malformed HTTP request; use HTTP/1.1 with one Host header, a numeric Content-Length and no control characters in headers"
		if cause != "" {
			e.Message += " (" + request.Clip(cause) + ")"
		}
		if strings.Contains(cause, "Host header") {
			e.Field = "Host"
		}
	}
	return e
}
