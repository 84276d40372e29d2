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

// Listen wraps l so that malformed or oversized HTTP requests get a problem document. net/http
// rejects them in plain text, before any handler runs.
func Listen(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn{c}, nil
}

// conn replaces the error responses that net/http generates itself. Such a response is recognizable
// because it is a single write, with headers that no handler's response has.
type conn struct{ net.Conn }

// CloseWrite lets net/http half-close the connection, so that the client can read the response.
func (c conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Read sends an error response to a client that uses plain HTTP on a TLS port. Otherwise the client
// would see only a closed connection.
func (c conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if other, ok := errors.AsType[tls.RecordHeaderError](err); ok && other.Conn != nil && isPlainHTTP(other.RecordHeader) {
		_, _ = other.Conn.Write(rawProblemResponse(http.StatusBadRequest, &notifier.Error{Code: notifier.CodeInvalid, Message: "this port requires HTTPS; use an https:// URL"}))
	}
	return n, err
}

// isPlainHTTP reports whether a connection's first bytes are an HTTP method.
func isPlainHTTP(b [5]byte) bool {
	return slices.Contains([]string{"GET /", "HEAD ", "POST ", "DELET", "PUT /", "OPTIO"}, string(b[:]))
}

// Write writes b, or the equivalent problem document if b is one of net/http's error responses.
func (c conn) Write(b []byte) (int, error) {
	own := convertProtocolError(b)
	if own == nil {
		return c.Conn.Write(b)
	}
	if _, err := c.Conn.Write(own); err != nil {
		return 0, err
	}
	return len(b), nil
}

const (
	plainHead   = "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"
	httpVersion = "HTTP/1.1 "
)

// convertProtocolError converts one of net/http's own error responses to a problem document. It
// returns nil for any other bytes.
func convertProtocolError(b []byte) []byte {
	if !bytes.HasPrefix(b, []byte(httpVersion)) || len(b) < len(httpVersion)+3 {
		return nil
	}
	status, err := strconv.Atoi(string(b[len(httpVersion) : len(httpVersion)+3]))
	if err != nil || status < http.StatusBadRequest {
		return nil
	}
	line, value, plain := strings.Cut(string(b), plainHead)
	expectation := status == http.StatusExpectationFailed && bytes.Contains(b, []byte("\r\nConnection: close\r\n"))
	if (!plain || strings.Contains(line, "\r\n")) && !expectation {
		return nil
	}
	return rawProblemResponse(status, protocolError(status, value))
}

// rawProblemResponse encodes a complete HTTP/1.1 error response that closes the connection.
func rawProblemResponse(status int, e *notifier.Error) []byte {
	body := problemDocument(status, e)
	return fmt.Appendf(nil, "%s%d %s\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n%s",
		httpVersion, status, http.StatusText(status), len(body), body)
}

// protocolError describes an HTTP protocol error. value is the body of net/http's response: the
// status, optionally followed by a colon and a cause.
func protocolError(status int, value string) *notifier.Error {
	e := &notifier.Error{Code: notifier.CodeInvalid}
	_, cause, _ := strings.Cut(value, ": ")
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
			e.Message += " (" + request.Truncate(cause) + ")"
		}
		if strings.Contains(cause, "Host header") {
			e.Field = "Host"
		}
	}
	return e
}
