package channelstest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Yes is the input to [TakesEveryYes]. It describes the HTTP/1.1 channel under test
// and the response with which its provider accepts a message.
type Yes struct {
	Kind channels.Kind
	// Open returns a sender for the provider at url.
	Open func(t *testing.T, url string) channels.Channel
	// Address returns a valid address for the provider at url.
	Address func(url string) notifier.Address
	Fields  map[string]any
	// Status and Body are the provider's usual success response.
	Status int
	Body   string
}

// successResponses returns raw HTTP responses that all indicate success, keyed by test
// name.
func (y Yes) successResponses() map[string]string {
	head, length := fmt.Sprintf("HTTP/1.1 %d ", y.Status), fmt.Sprintf("Content-Length: %d\r\n", len(y.Body))
	usual := head + "Fine\r\n" + length + "\r\n" + y.Body
	return map[string]string{
		"the provider's usual success response counts as sent":                           usual,
		"a status line without a reason phrase counts as sent":                           head + "\r\n" + length + "\r\n" + y.Body,
		"a status line that ends after the status code counts as sent":                   strings.TrimSpace(head) + "\r\n" + length + "\r\n" + y.Body,
		"an HTTP 1.0 response whose body ends when the connection closes counts as sent": fmt.Sprintf("HTTP/1.0 %d OK\r\n\r\n%s", y.Status, y.Body),
		"a response with an empty body counts as sent":                                   head + "Fine\r\nContent-Length: 0\r\n\r\n",
		"a 204 No Content response counts as sent":                                       "HTTP/1.1 204 No Content\r\n\r\n",
		"an unregistered 2xx status code counts as sent":                                 "HTTP/1.1 299 Whatever\r\n" + length + "\r\n" + y.Body,
		"a response after several 1xx responses counts as sent":                          "HTTP/1.1 100 Continue\r\n\r\n" + strings.Repeat("HTTP/1.1 102 Processing\r\n\r\n", 20) + "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + usual,
		"a response with header names in mixed case counts as sent":                      head + "FINE\r\ncONTENT-lENGTH:" + fmt.Sprint(len(y.Body)) + "  \r\nSERVER:\t\r\n\r\n" + y.Body,
		"a header folded over two lines counts as sent":                                  head + "Fine\r\nX-A: a,\r\n b\r\n" + length + "\r\n" + y.Body,
		"a chunked body with a trailer counts as sent":                                   head + "Fine\r\nTransfer-Encoding: Chunked\r\nTrailer: X-A\r\n\r\n" + fmt.Sprintf("%X;a=b\r\n%s\r\n0\r\nX-A: b\r\n\r\n", len(y.Body), y.Body),
		"a truncated chunked body counts as sent":                                        head + "Fine\r\nTransfer-Encoding: chunked\r\n\r\n" + fmt.Sprintf("%x\r\n%s", len(y.Body)+9, y.Body),
		"a body shorter than its Content-Length counts as sent":                          head + "Fine\r\nContent-Length: 640\r\n\r\n" + y.Body,
		"a Content-Length without a body counts as sent":                                 head + "Fine\r\nContent-Length: 640\r\n\r\n",
		"an HTML body counts as sent":                                                    head + "Fine\r\nContent-Type: text/html\r\nContent-Length: 6\r\n\r\n<html>",
		"a truncated gzip body counts as sent":                                           head + "Fine\r\nContent-Encoding: gzip\r\nContent-Length: 2\r\n\r\n\x1f\x8b",
		"a response whose lines end with LF instead of CRLF counts as sent":              strings.ReplaceAll(usual, "\r\n", "\n"),
	}
}

// TakesEveryYes checks that a sender reports sent, after exactly one request, for
// unusual forms of a success response, such as chunked, truncated or HTTP/1.0.
func TakesEveryYes(t *testing.T, y Yes) {
	t.Helper()
	content, err := y.Kind.Prepare(y.Fields)
	if err != nil {
		t.Fatal(err)
	}
	for name, form := range y.successResponses() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, received := startRawServer(t, form)
			sender := y.Open(t, url)
			defer sender.Close()
			now := time.Now()
			got := sender.Send(t.Context(), &channels.Call{Fence: 1, Guard: &channels.Guard{}, Delivery: &notifier.Delivery{
				ID: notifier.DeliveryID{Notification: notifier.NewID(now, 1, [8]byte{1})}, Address: y.Address(url), Content: content,
				EffectKey: notifier.Child(name), AcceptedAt: now, SendAt: now, ExpiresAt: now.Add(time.Hour),
			}})
			if got.Outcome != notifier.OutcomeSent || received.Load() != 1 {
				t.Errorf("got %+v after %d requests, want sent after 1", got, received.Load())
			}
		})
	}
}

// startRawServer starts a server that responds to each request with answer and closes the
// connection.
func startRawServer(t *testing.T, answer string) (url string, received *atomic.Int32) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	received = &atomic.Int32{}
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer nc.Close()
				req, err := http.ReadRequest(bufio.NewReader(nc))
				if err != nil {
					return
				}
				if _, err := io.Copy(io.Discard, req.Body); err != nil {
					return
				}
				received.Add(1)
				_, _ = io.WriteString(nc, answer) // the client may have disconnected
			}()
		}
	}()
	return "http://" + l.Addr().String(), received
}
