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

// arrivals prints what the simulated providers receive. They wait for no terminal: what
// comes while there is no room is counted, and its number printed.
type arrivals struct {
	out    io.Writer
	show   bool
	queue  chan simulate.Entry
	missed atomic.Int64
}

// arrivalsQueue is how many messages wait to be printed.
const arrivalsQueue = 1000

func newArrivals(out io.Writer, show bool) *arrivals {
	return &arrivals{out: out, show: show, queue: make(chan simulate.Entry, arrivalsQueue)}
}

func (a *arrivals) add(e simulate.Entry) {
	select {
	case a.queue <- e:
	default:
		a.missed.Add(1)
	}
}

// print writes a line for each message until ctx ends. Many that come together are one
// write. A reader that has gone, or does not read, holds up nobody but this goroutine.
func (a *arrivals) print(ctx context.Context) {
	go func() {
		w := bufio.NewWriter(a.out)
		for e := range a.queue {
			a.line(w, &e)
			if len(a.queue) > 0 {
				continue
			}
			if n := a.missed.Swap(0); n > 0 {
				fmt.Fprintf(w, "%s arrived too quickly to print; see the log file\n", phrase.Count(int(n), "message"))
			}
			_ = w.Flush() // nobody may read it
		}
	}()
	<-ctx.Done()
}

// line is when, on which channel, to whom, what was answered and which delivery it was.
func (a *arrivals) line(w io.Writer, e *simulate.Entry) {
	address := e.Address
	if len(address) > 60 {
		address = notifier.Redact(address)
	}
	fmt.Fprintf(w, "%s  %-7s  %s", e.Time.Format("15:04:05"), e.Channel, phrase.Printable(address))
	if title := phrase.Printable(e.Title); title != "" {
		fmt.Fprintf(w, "  %q", shortened(title, 60))
	}
	fmt.Fprintf(w, "  %s  %s", phrase.Printable(e.Answer), phrase.Printable(e.Delivery))
	if e.Fence > 1 {
		fmt.Fprintf(w, "  attempt %d", e.Fence)
	}
	fmt.Fprintln(w)
	if !a.show {
		return
	}
	for line := range strings.Lines(legible(e)) {
		fmt.Fprintf(w, "    %s\n", phrase.Printable(strings.TrimRight(line, "\r\n")))
	}
}

func shortened(s string, most int) string {
	if r := []rune(s); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return s
}

// legible is what a message says, as people read it: the text of a mail, or its HTML if
// it has no text, and JSON in lines.
func legible(e *simulate.Entry) string {
	if e.Channel == string(notifier.ChannelEmail) {
		if m, err := mail.ReadMessage(strings.NewReader(e.Text)); err == nil {
			return mailText(m.Header.Get, m.Body)
		}
	}
	var lines bytes.Buffer
	if json.Indent(&lines, []byte(e.Text), "", "  ") == nil {
		return lines.String()
	}
	return e.Text
}

// mailText reads a part of a mail by its header. Of several it takes the first, which is
// the plainest (RFC 2046 section 5.1.4).
func mailText(header func(name string) string, body io.Reader) string {
	kind, params, err := mime.ParseMediaType(header("Content-Type"))
	if err == nil && strings.HasPrefix(kind, "multipart/") {
		if part, err := multipart.NewReader(body, params["boundary"]).NextRawPart(); err == nil {
			return mailText(part.Header.Get, part)
		}
	}
	switch strings.ToLower(header("Content-Transfer-Encoding")) {
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	text, _ := io.ReadAll(body) // what can be read of it is shown
	return string(text)
}
