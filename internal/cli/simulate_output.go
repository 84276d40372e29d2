package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"strings"
	"sync/atomic"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/text/phrase"
)

// messagePrinter prints the messages that the simulated providers receive. It never blocks the providers: messages
// that do not fit in its queue are counted instead of printed.
type messagePrinter struct {
	out    io.Writer
	show   bool
	queue  chan simulate.Entry
	missed atomic.Int64
}

// printQueueSize is the number of messages that can wait to be printed.
const printQueueSize = 1000

func newMessagePrinter(out io.Writer, show bool) *messagePrinter {
	return &messagePrinter{out: out, show: show, queue: make(chan simulate.Entry, printQueueSize)}
}

func (a *messagePrinter) add(e simulate.Entry) {
	select {
	case a.queue <- e:
	default:
		a.missed.Add(1)
	}
}

// print writes a line for each message until ctx is done. It writes from another goroutine, so
// that a blocked reader cannot delay shutdown.
func (a *messagePrinter) print(ctx context.Context) {
	go func() {
		w := bufio.NewWriter(a.out)
		for e := range a.queue {
			a.printMessage(w, &e)
			if len(a.queue) > 0 {
				continue
			}
			if n := a.missed.Swap(0); n > 0 {
				fmt.Fprintf(w, "%s arrived too quickly to print; see the log file\n", phrase.Count(int(n), "message"))
			}
			_ = w.Flush() // the reader may have exited
		}
	}()
	<-ctx.Done()
}

// printMessage prints a message's time, channel, address, title, response and delivery ID.
func (a *messagePrinter) printMessage(w io.Writer, e *simulate.Entry) {
	address := e.Address
	if len(address) > 60 {
		address = notifier.Redact(address)
	}
	fmt.Fprintf(w, "%s  %-7s  %s", e.Time.Local().Format("15:04:05"), e.Channel, phrase.Printable(address))
	if title := phrase.Printable(e.Title); title != "" {
		fmt.Fprintf(w, "  %q", truncate(title, 60))
	}
	fmt.Fprintf(w, "  %s  %s", phrase.Printable(e.Answer), phrase.Printable(e.Delivery))
	if e.Fence > 1 {
		fmt.Fprintf(w, "  fence %d", e.Fence)
	}
	fmt.Fprintln(w)
	if !a.show {
		return
	}
	for line := range strings.Lines(readableContent(e)) {
		fmt.Fprintf(w, "    %s\n", escapeControls(phrase.Printable(strings.TrimRight(line, "\r\n"))))
	}
}

func truncate(s string, limit int) string {
	if r := []rune(s); len(r) > limit {
		return string(r[:limit-1]) + "…"
	}
	return s
}

// readableContent returns a message's content for display: the text or else the HTML of an email, or
// indented JSON.
func readableContent(e *simulate.Entry) string {
	if e.Channel == string(notifier.ChannelEmail) {
		if m, err := mail.ReadMessage(strings.NewReader(e.Text)); err == nil {
			return decodeEmailText(m.Header.Get, m.Body)
		}
	}
	var lines bytes.Buffer
	if json.Indent(&lines, []byte(e.Text), "", "  ") == nil {
		return lines.String()
	}
	return e.Text
}

// decodeEmailText decodes the body of an email part. Of a multipart body, it returns the first part,
// which is the plainest (RFC 2046 section 5.1.4).
func decodeEmailText(header func(name string) string, body io.Reader) string {
	kind, params, err := mime.ParseMediaType(header("Content-Type"))
	if err == nil && strings.HasPrefix(kind, "multipart/") {
		if part, err := multipart.NewReader(body, params["boundary"]).NextRawPart(); err == nil {
			return decodeEmailText(part.Header.Get, part)
		}
	}
	switch strings.ToLower(header("Content-Transfer-Encoding")) {
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	text, _ := io.ReadAll(body) // after an error, show the part that was decoded
	return string(text)
}
